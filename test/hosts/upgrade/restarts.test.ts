/** One project, deployed with 0.4.0, with 0.5.0 and anew, meets crashes and a reboot under the present build. */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { describe, test } from 'node:test'
import { VERSION } from '../../../src/base/version.ts'
import { ApiClient } from '../../../src/client/api-client.ts'
import { downgradeProblems } from '../../../src/machine/check-downgrade.ts'
import { Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, VERSION_0_4, VERSION_0_5 } from './released-build.ts'

const WAIT_MS = 120_000
const PRESENT = resolve('.')
const BASE = { image: 'busybox', pull_policy: 'never', init: true, stop_grace_period: '1s', restart: 'always' }
const QUICK = { restart_policy: { delay: '1s' }, update_config: { monitor: '1s' } }
const SERVICES = {
  db: { ...BASE, deploy: QUICK, command: 'httpd -f -p 8000 -h /etc' },
  // If the database's file is away when it starts, it hangs, and logs and connects now and then.
  app: {
    ...{ ...BASE, deploy: QUICK, depends_on: ['db'] },
    command: [
      ...['sh', '-c'],
      `until wget -qO- db:8000/group; do sleep 1; done
       wget -qO- db:8000/passwd || while touch /hung; do sleep 2; wget -qO- db:8000/group; done
       exec httpd -f -p 8000 -h /etc`,
    ],
    healthcheck: { test: 'wget -qO- 127.0.0.1:8000/passwd', interval: '1s', retries: 10 },
  },
}

async function up(lab: Lab, build: string, stack: string, services: object = SERVICES): Promise<string> {
  const file = join(lab.folder, stack, 'compose.yaml')
  mkdirSync(join(lab.folder, stack), { recursive: true })
  writeFileSync(file, JSON.stringify({ services }))
  const args = ['-H', `unix://${lab.socket(1)}`, 'up', '-q', '-f', file]
  const { status, stdout, stderr } = await run(join(build, 'deploy/bin/shoal'), args, { timeoutMs: WAIT_MS })
  assert.equal(status, 0, stdout + stderr)
  return stdout + stderr
}

async function startOld(name: string, hosts: number): Promise<Lab> {
  const released = await releasedBuild(VERSION_0_4)
  const lab = await Lab.up(name, 0, { idleHosts: hosts, images: false })
  const all = Array.from({ length: hosts }, (_, at) => at + 1)
  await Promise.all(all.map(async host => startBuild(lab, released, host)))
  await Promise.all([lab.form(hosts, 1), lab.importBusybox(all)])
  return lab
}

async function upgrade(lab: Lab, build: string, host = 1): Promise<void> {
  await lab.lab('stop', String(host))
  await lab.lab('kill', String(host))
  await startBuild(lab, build, host)
  await eventually('all nodes', WAIT_MS, async () =>
    /^(Ready\n?)+$/.test(await lab.ok(1, 'node', 'ls', '--format', '{{.Status}}')) ? true : undefined,
  )
}

/** Runs a script in a service's container, as soon as there is one in which it succeeds. */
async function inside(lab: Lab, service: string, script: string, host = 1): Promise<string> {
  const attempt = async (): Promise<string> =>
    lab.ok(
      host,
      'exec',
      await lab.ok(host, 'ps', '-qlf', `name=${service}`, '-f', 'status=running'),
      'sh',
      '-c',
      script,
    )
  return eventually(`${script} in ${service}`, WAIT_MS, attempt, 500)
}

const wayOut = async (lab: Lab, service: string, host = 1): Promise<string> =>
  inside(lab, service, "test ! -e /crashed && ip route get 192.0.2.1 | grep -o 'eth[0-9]'", host)
const crash = async (lab: Lab, service: string, host = 1): Promise<string> =>
  inside(lab, service, 'touch /crashed; (sleep 0.3; killall httpd) >/dev/null 2>&1 &', host)

async function assertHangIsReplaced(lab: Lab, stack: string): Promise<void> {
  await inside(lab, `${stack}_db`, 'mv /etc/passwd /etc/away')
  await crash(lab, `${stack}_app`)
  await inside(lab, `${stack}_app`, 'test -e /hung')
  await inside(lab, `${stack}_db`, 'mv /etc/away /etc/passwd')
  await inside(lab, `${stack}_app`, 'pidof httpd')
  const errors = await lab.ok(1, 'service', 'ps', '--no-trunc', '--format', '{{.Error}}', `${stack}_app`)
  assert.match(errors, /unhealthy container/)
}

await describe('restarts after an upgrade', { concurrency: true }, () => {
  test('a project of 0.4.0 keeps its interfaces until it is changed, also under an old leader', async () => {
    const released = await releasedBuild(VERSION_0_4)
    await using lab = await startOld('shoalrestart4', 2)
    const on = (host: string, service: object): object => ({
      ...service,
      deploy: { ...QUICK, placement: { constraints: [`node.hostname==${host}`] } },
    })
    const services = { db: on('h1', SERVICES.db), app: on('h1', SERVICES.app), far: on('h2', SERVICES.db) }
    await up(lab, released, 'idle', { db: on('h1', SERVICES.db) })
    await lab.ok(1, 'service', 'scale', 'idle_db=0')
    await up(lab, released, 'shop', services)
    assert.equal(await wayOut(lab, 'shop_app'), 'eth1')
    await upgrade(lab, PRESENT, 2)
    await crash(lab, 'shop_far', 2)
    assert.equal(await wayOut(lab, 'shop_far', 2), 'eth1')

    // The manager's first start with the present build finds its containers gone.
    await lab.lab('reboot', '1')
    await lab.start(1)
    await inside(lab, 'shop_app', 'pidof httpd')
    assert.equal(await wayOut(lab, 'shop_app'), 'eth1')
    assert.match(await up(lab, PRESENT, 'shop', services), /is up to date/)
    await crash(lab, 'shop_far', 2)
    await assertHangIsReplaced(lab, 'shop')
    assert.deepEqual([await wayOut(lab, 'shop_app'), await wayOut(lab, 'shop_far', 2)], ['eth1', 'eth1'])

    await lab.ok(1, 'service', 'scale', '-d', 'idle_db=1')
    assert.equal(await wayOut(lab, 'idle_db'), 'eth1')

    await up(lab, PRESENT, 'shop', { ...services, app: { ...services.app, environment: { NEW: '1' } } })
    assert.deepEqual([await wayOut(lab, 'shop_app'), await wayOut(lab, 'shop_db')], ['eth0', 'eth1'])
  })

  test('so do projects of both releases that come by way of 0.5.0, and a new one', async t => {
    const [old, released] = [await releasedBuild(VERSION_0_4), await releasedBuild(VERSION_0_5)]
    await using lab = await startOld('shoalrestart5', 1)
    await up(lab, old, 'four')
    await upgrade(lab, released)
    await up(lab, released, 'five')
    await lab.ok(1, 'secret', 'create', 'key', 'package.json')
    const client = { ...BASE, command: 'sleep 900' }
    await up(lab, released, 'risky', {
      secret: { ...client, environment: { KEY: 'secret://key' } },
      sidecar: { ...client, network_mode: 'service:secret' },
      cleared: { image: 'busybox', pull_policy: 'never', entrypoint: [], deploy: { replicas: 0 } },
    })
    await upgrade(lab, PRESENT)
    await up(lab, PRESENT, 'six')
    const stacks = ['four', 'five', 'six']
    await Promise.all(stacks.map(async stack => assertHangIsReplaced(lab, stack)))
    const names = await Promise.all(stacks.map(async stack => wayOut(lab, `${stack}_app`)))
    assert.deepEqual(names, ['eth1', 'eth0', 'eth0'])
    const counts = stacks.map(async stack => inside(lab, `${stack}_app`, 'ip -o -4 address | grep -c eth'))
    assert.deepEqual(await Promise.all(counts), ['2', '2', '1'])

    await t.test('a downgrade names the services that could not start again, and no others', async () => {
      const api = new ApiClient({ kind: 'unix', path: lab.socket(1) })
      const manager = await lab.ok(1, 'node', 'ls', '-q')
      const problems = async (nodeId: string, from: string, to: string): Promise<readonly string[]> =>
        (await downgradeProblems(api, [{ nodeId, from, to: async () => to }])).map(text => text.split(',')[0] ?? '')
      assert.deepEqual((await problems(manager, VERSION, '0.4.0')).toSorted(), [
        'risky_cleared has an empty entrypoint and no command',
        'risky_secret has a secret variable',
        "risky_sidecar has another service's namespace",
      ])
      assert.deepEqual(await problems(manager, VERSION, '0.5.0'), [])
      assert.deepEqual(await problems(manager, '0.4.0', '0.4.0'), [])
      assert.deepEqual(await problems('a worker without them', VERSION, '0.4.0'), [])
    })
  })
})
