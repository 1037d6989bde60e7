/** The leader's manager process is killed in the middle of rolling updates, under load through the routing mesh. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { underLoad } from '../../../support/mesh-load.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2, 3]
const KILLS = Number(process.env['KILLS'] ?? 5)
const SOON_MS = 60_000
const SERVER = 'hostname > /www/index.html; exec httpd -f -p 80 -h /www'

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalupkill', HOSTS.length)
  await lab.form(HOSTS.length, HOSTS.length)
  const health = ['--health-cmd', 'true', '--health-interval', '200ms']
  const update = ['--update-monitor', '1s', '--stop-grace-period', '1s', '--replicas', '3', '-p', '8080:80']
  await lab.ok(1, 'service', 'create', '-q', '--name', 'web', ...update, ...health, 'busybox', 'sh', '-c', SERVER)
})
after(async () => {
  await dispose(lab)
})

async function leader(): Promise<number> {
  return eventually('there is a leader', SOON_MS, async () => {
    for (const host of HOSTS) {
      const { stdout } = await lab.docker(host, 'node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}')
      const found = /^h(\d) Leader$/m.exec(stdout)?.[1]
      if (found !== undefined) return Number(found)
    }
    return undefined
  })
}

/** How many running tasks are of this version, and the state of the update. */
async function progress(host: number, version: string): Promise<{ readonly updated: number; readonly state: string }> {
  const state = await lab.ok(host, 'service', 'inspect', '--format', '{{.UpdateStatus.State}}', 'web')
  const running = ['service', 'ps', '-q', '--no-trunc', '--filter', 'desired-state=running', 'web']
  const ids = (await lab.ok(host, ...running)).split('\n')
  const format = '{{.Status.State}} {{json .Spec.ContainerSpec.Env}}'
  const tasks = (await lab.ok(host, 'inspect', '--type', 'task', '--format', format, ...ids)).split('\n')
  return { updated: tasks.filter(text => text === `running ["${version}"]`).length, state }
}

test(`rolling updates complete though their leader is killed, ${KILLS} times`, async t => {
  for (let kill = 1; kill <= KILLS; kill++) {
    const order = kill % 2 === 1 ? 'start-first' : 'stop-first'
    const version = `VERSION=${kill}`
    const victim = await leader()
    const other = (victim % HOSTS.length) + 1
    let tookMs = 0
    let updated = 0
    const report = await underLoad(lab, { hosts: HOSTS, httpPort: 8080, perSecond: 50 }, async () => {
      const env = kill === 1 ? [] : ['--env-rm', 'VERSION']
      await lab.ok(other, 'service', 'update', '-d', ...env, '--env-add', version, '--update-order', order, 'web')
      await eventually('some of the tasks are replaced', SOON_MS, async () => {
        ;({ updated } = await progress(other, version))
        return updated > 0 || undefined
      })
      process.kill(lab.pid(victim, 'manager'), 'SIGKILL')
      const killedMs = performance.now()
      await eventually('the update completes', SOON_MS, async () => {
        const now = await progress(other, version)
        if (now.state !== 'completed' || now.updated !== 3) throw new Error(JSON.stringify(now))
        return true
      })
      tookMs = performance.now() - killedMs
    })
    t.diagnostic(
      `${order}: killed h${victim} after ${updated} of 3 tasks, complete ${(tookMs / 1000).toFixed(1)} s later; ` +
        `${report.requests} requests, ${report.failures.length} failed ${report.failures.slice(0, 3).join('; ')}`,
    )
    assert.deepEqual(report.failures, [])
  }
})
