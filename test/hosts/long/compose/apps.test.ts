/**
 * The stack files of well-known applications (test/contracts/stack-files/apps), planned and deployed as they are.
 * Only their images are not: busybox stands in, which sleeps, or ends at once where others wait for that.
 */
import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { loadStack } from '../../../../src/compose/load/load-stack.ts'
import type { StackModel } from '../../../../src/compose/model.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const APPS = join(import.meta.dirname, '../../../../../test/contracts/stack-files/apps')
const RUNNING_MS = 60_000
/** What one machine has not: GPUs, more nodes, and, if it is a container itself, the right to raise limits. */
const WITHOUT: Readonly<Record<string, string>> = {
  'elastic.yaml': 'es01: { ulimits: !reset null }',
  'kafka.yaml': 'controller: { deploy: { replicas: 1 } }, broker: { deploy: { replicas: 1 } }',
  'plausible.yaml': 'plausible_events_db: { ulimits: !reset null }',
  'immich.yaml': 'immich-machine-learning: { deploy: !reset null }',
  'jellyfin.yaml': 'jellyfin: { devices: !reset null }',
}

let lab: Lab
let folder: string
before(async () => {
  lab = await Lab.up('shoalapps', 1)
  await lab.form(1, 1)
  folder = join(lab.folder, 'apps')
  cpSync(APPS, folder, { recursive: true })
  assert.equal((await lab.shoal(1, 'swarm', 'update', '--allow', 'privileged')).status, 0)
  await lab.ok(1, 'node', 'update', '--label-add', 'disk=ssd', 'h1')
})
after(async () => dispose(lab))

const ENVIRONMENT = { HOME: '/root', GITLAB_HOME: '/srv/gitlab', AIRFLOW_UID: '1000' }
const shoal = async (...args: readonly string[]): Promise<Output> =>
  run('deploy/bin/shoal', ['-H', `unix://${lab.socket(1)}`, ...args], { env: ENVIRONMENT })

/** A second file: what each service runs here, and folders of the lab for those that this machine has not. */
function standIns({ services }: StackModel): object {
  const awaited = new Set(
    Object.values(services).flatMap(({ depends_on: dependencies = {} }) =>
      Object.keys(dependencies).filter(name => dependencies[name]?.condition === 'service_completed_successfully'),
    ),
  )
  return Object.fromEntries(
    Object.entries(services).map(([name, { healthcheck, volumes = [] }]) => {
      const missing = volumes.flatMap(({ type, source = '', target = '' }) => {
        if (type !== 'bind' || existsSync(source)) return []
        const here = source.startsWith(folder) ? source : join(folder, 'host', source)
        mkdirSync(here, { recursive: true })
        return [{ type, source: here, target }]
      })
      return [
        name,
        {
          image: 'busybox',
          entrypoint: ['sleep'],
          command: [awaited.has(name) ? '0' : '1000'],
          user: '0',
          stop_grace_period: '0s',
          ...(healthcheck?.test !== undefined && { healthcheck: { test: ['CMD', 'true'], interval: '500ms' } }),
          volumes: missing,
        },
      ]
    }),
  )
}

for (const app of readdirSync(APPS).filter(name => name.endsWith('.yaml')))
  test(`stack deploy runs all services of ${app}`, async () => {
    const model = await loadStack({ folder, environment: ENVIRONMENT, files: [app] })
    const second = join(folder, `stand-in-${app}`)
    // JSON is YAML.
    writeFileSync(second, JSON.stringify({ services: standIns(model) }))
    const files = ['-c', join(folder, app), '-c', second]
    if (WITHOUT[app] !== undefined) {
      writeFileSync(join(folder, `without-${app}`), `services: { ${WITHOUT[app]} }\n`)
      files.push('-c', join(folder, `without-${app}`))
    }
    const stack = app.replace('.yaml', '')
    const plan = await shoal('stack', 'plan', ...files, stack)
    assert.equal(plan.status, 2, plan.stderr)
    assert.doesNotMatch(plan.stdout, /no place/)
    const deployed = await shoal('stack', 'deploy', '--detach', ...files, stack)
    assert.equal(deployed.status, 0, deployed.stderr)
    await eventually('all tasks run or have done their work', RUNNING_MS, async () => {
      const tasks = await lab.ok(1, 'stack', 'ps', '--format', '{{.Name}} {{.CurrentState}} {{.Error}}', stack)
      assert.equal(new Set(tasks.split('\n').map(line => line.split('.')[0])).size, Object.keys(model.services).length)
      const waiting = tasks.split('\n').filter(line => !/ (Running|Complete) /.test(line))
      assert.deepEqual(waiting, [])
      return true
    })
    await lab.ok(1, 'stack', 'rm', '--detach', stack)
  })
