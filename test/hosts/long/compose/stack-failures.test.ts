/**
 * Deployments that fail: each ends in bounded time, says why and what to do, and leaves nothing half done.
 */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalfails', 1)
  await lab.form(1, 1)
})
after(async () => dispose(lab))

const IDLE = 'sh -c "exec sleep 1000"'
const QUICK = 'stop_grace_period: 0s, deploy: { restart_policy: { delay: 100ms }, update_config: { monitor: 1s } }'

async function deploy(services: string, ...flags: readonly string[]): Promise<Output> {
  const file = join(lab.folder, 'stack.yaml')
  writeFileSync(file, `services:\n${services}`)
  return lab.shoal(1, 'stack', 'deploy', '--detach=false', ...flags, '-c', file, 'shop')
}

const namesOf = async (kind: 'service' | 'network'): Promise<string> =>
  lab.ok(1, kind, 'ls', '--filter', 'label=com.docker.stack.namespace=shop', '--format', '{{.Name}}')

test('stack deploy ends a crash loop with the last log lines, and removes a stack that was new', async () => {
  const crash = `  web: { image: busybox, command: sh -c "echo no database; exit 3", ${QUICK} }\n`
  const { status, stderr } = await deploy(crash, '--rollback-on-failure')
  assert.equal(status, 1)
  assert.match(stderr, /service shop_web failed to start: task shop_web\.1 failed\b.*exit \(3\)/)
  assert.match(stderr, /no database/)
  assert.match(stderr, /has failed, and the stack was removed/)
  assert.equal(await namesOf('service'), '')
})

test('stack deploy names a missing image, and rolls back to the revision before', async () => {
  assert.equal((await deploy(`  web: { image: busybox, command: '${IDLE}', ${QUICK} }\n`)).status, 0)
  const { status, stderr } = await deploy(`  web: { image: 'nowhere:9', ${QUICK} }\n`, '--rollback-on-failure')
  assert.equal(status, 1)
  assert.match(stderr, /service shop_web .*nowhere:9/)
  assert.match(stderr, /Rolling the stack shop back to revision 1[^]*was rolled back to revision 1/)
  assert.equal(await lab.ok(1, 'service', 'ls', '--format', '{{.Image}} {{.Replicas}}'), 'busybox:latest 1/1')
})

test('a rollback to a version that no longer starts is not called done', async () => {
  const file = join(lab.folder, 'migrated.yaml')
  const deployScript = async (script: string): Promise<Output> => {
    const app = `{ image: busybox, command: [sh, -c, '${script}'], volumes: ['data:/data'], ${QUICK} }`
    writeFileSync(file, `services: { app: ${app} }\nvolumes: { data: {} }`)
    return lab.shoal(1, 'stack', 'deploy', '--rollback-on-failure', '-c', file, 'migrated')
  }
  const first = '[ ! -e /data/new ] && exec sleep 1000'
  assert.equal((await deployScript(first)).status, 0)
  // The second deployment has the first version again, so its rollback changes nothing.
  for (const script of ['touch /data/new; exit 3', first]) {
    const { status, stdout, stderr } = await deployScript(script)
    assert.equal(status, 1)
    assert.match(stderr, /the rollback to revision 1 did not finish/)
    assert.doesNotMatch(stdout + stderr, /was rolled back|, done/)
  }
  await lab.shoal(1, 'stack', 'rm', 'migrated')
})

test('stack deploy names the resources that a task lacks on every node', async () => {
  const large = 'deploy: { resources: { reservations: { memory: 900G } } }'
  const { status, stderr } = await deploy(`  large: { image: busybox, command: '${IDLE}', ${large} }\n`)
  assert.equal(status, 1)
  assert.match(stderr, /shop_large .*: no suitable node \(insufficient resources on 1 node\).*shoal task why/)
})

test('stack deploy changes nothing after a typo or with a published port that is taken', async () => {
  const before = await namesOf('service')
  const one = (name: string, more: string): string => `  ${name}: { image: busybox, command: '${IDLE}', ${more} }\n`
  const typo = await deploy(one('a', 'hostname: a') + one('b', 'hostname: b') + one('c', 'hostnaem: c'))
  assert.deepEqual([typo.status, /hostnaem/.test(typo.stderr)], [1, true], typo.stderr)
  await lab.ok(1, 'service', 'create', '-d', '--name', 'other', '-p', '8081:80', 'busybox', 'sleep', '1000')
  const taken = await deploy(one('a', 'hostname: a') + one('b', 'ports: ["8081:80"]'))
  assert.equal(taken.status, 1)
  assert.match(taken.stderr, /service shop_b: port '8081' is already in use by service 'other'/)
  await lab.ok(1, 'service', 'rm', 'other')
  assert.equal(await namesOf('service'), before)
})

test('stack deploy without a daemon or permission names the remedy', async () => {
  const file = join(lab.folder, 'stack.yaml')
  const nobody = await run('deploy/bin/shoal', [
    '-H',
    `unix://${lab.folder}/none.sock`,
    'stack',
    'deploy',
    '-c',
    file,
    'x',
  ])
  assert.equal(nobody.status, 1)
  assert.match(nobody.stderr, /Cannot connect to the Shoal daemon at unix:.*none\.sock/)
  const args = ['--reuid=65534', '--regid=65534', '--clear-groups', 'deploy/bin/shoal']
  const stranger = await run('setpriv', [...args, '-H', `unix://${lab.socket(1)}`, 'stack', 'deploy', '-c', '-', 'x'], {
    input: 'services: { a: { image: busybox } }',
  })
  assert.equal(stranger.status, 1)
  assert.match(stranger.stderr, /may not use .*group/)
})
