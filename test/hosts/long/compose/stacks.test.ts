/**
 * A stack of three tiers from nothing: deployed, planned, changed by its file, and taken back with one command; and the
 * stock CLI on the same objects.
 */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { StackPlan } from '../../../../src/api/engine/stack-json.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalstacks', 2)
  await lab.form(2, 1)
})
after(async () => dispose(lab))

const STACK = `
services:
  db:
    image: busybox
    command: sh -c 'sleep 1; touch /ready; exec sleep 1000'
    healthcheck: { test: test -f /ready, interval: 300ms, retries: 50 }
    stop_grace_period: 0s
  migrate:
    image: busybox
    command: sh -c 'echo migrated VERSION'
    deploy: { mode: replicated-job, labels: { shoal.depends-on: 'db:healthy' } }
  web:
    image: busybox
    command: sh -c 'mkdir -p /www; cat /run/secrets/key /page > /www/index.html; exec httpd -f -p 80 -h /www'
    ports: [ "PORT:80" ]
    stop_grace_period: 0s
    secrets: [ key ]
    configs: [ { source: page, target: /page } ]
    deploy: { update_config: { monitor: 1s }, labels: { shoal.depends-on: 'migrate:completed' } }
secrets: { key: { file: ./key } }
configs: { page: { file: ./page } }
`

const shoal = async (...args: readonly string[]): Promise<Output> => lab.shoal(1, 'stack', ...args)

function write(version: string, port: number): string {
  writeFileSync(join(lab.folder, 'key'), `key ${version} `)
  writeFileSync(join(lab.folder, 'page'), `page ${version}`)
  const file = join(lab.folder, 'stack.yaml')
  writeFileSync(file, STACK.replace('VERSION', version).replace('PORT', String(port)))
  return file
}

const page = async (port: number, wanted: string): Promise<unknown> =>
  eventually(`${wanted} on port ${port}`, 20_000, async () =>
    (await lab.fetch(2, port).catch(() => '')) === wanted ? true : undefined,
  )

test('stack deploy creates a stack as planned, and ends when it runs', async () => {
  const file = write('one', 8090)
  const plan = await shoal('plan', '--format', 'json', '-c', file, 'shop')
  assert.equal(plan.status, 2, plan.stderr)
  const { Changes } = JSON.parse(plan.stdout) as StackPlan
  assert.deepEqual(
    Changes.map(({ Action, Name }) => `${Action} ${Name}`),
    ['shop_default', 'shop_key', 'shop_page', 'shop_db', 'shop_migrate', 'shop_web'].map(name => `create ${name}`),
  )
  const { status, stdout, stderr } = await shoal('deploy', '--detach=false', '-c', file, 'shop')
  assert.equal(status, 0, stderr)
  assert.match(stdout, /Creating service shop_web[^]*shop_web: 1 of 1/)
  await page(8090, 'key one page one')
  assert.equal((await shoal('plan', '-c', file, 'shop')).status, 0)
})

test('stack plan lists changed fields without secrets, and deploy applies a saved plan', async () => {
  const file = write('two', 8091)
  const plan = await shoal('plan', '--out', join(lab.folder, 'plan'), '-c', file, 'shop')
  assert.equal(plan.status, 2, plan.stderr)
  assert.match(plan.stdout, /EndpointSpec\.Ports\[0\]\.PublishedPort: 8090 -> 8091/)
  assert.match(plan.stdout, /~ secret shop_key\n {4}Data: changed/)
  assert.doesNotMatch(plan.stdout, /key (one|two)/)
  const deployed = await shoal('deploy', '--detach=false', '--plan', join(lab.folder, 'plan'), 'shop')
  assert.equal(deployed.status, 0, deployed.stderr)
  await page(8091, 'key two page two')
  const again = await shoal('deploy', '--plan', join(lab.folder, 'plan'), 'shop')
  assert.match(`${again.status} ${again.stderr}`, /^1 .*no longer holds/)
})

test('stack rollback restores services, secrets and configs', async () => {
  const { status, stderr } = await shoal('rollback', '--detach=false', 'shop')
  assert.equal(status, 0, stderr)
  assert.match(stderr, /^Revision 3 of the stack shop: rollback to 1$/m)
  await page(8090, 'key one page one')
  const history = (await shoal('history', '--format', '{{.Revision}}:{{.Message}}', 'shop')).stdout.trim()
  assert.deepEqual(history.split('\n'), ['3:rollback to 1', '2:', '1:'])
  assert.match((await shoal('diff', 'shop', '1', '2')).stdout, /8090 -> 8091/)
  assert.match((await shoal('events', '--since', '10m', '--until', '0s', 'shop')).stdout, /service create .*shop_web/)
  assert.match((await shoal('logs', 'shop')).stdout, /shop_migrate\.\S+ +\| migrated one/)
})

test('docker stack deploy of the same file touches no task', async () => {
  const file = write('one', 8090)
  const tasksOfWeb = async (): Promise<string> => lab.ok(1, 'service', 'ps', '-q', 'shop_web')
  const before = await tasksOfWeb()
  const args = ['--detach=false', '--resolve-image', 'never', '-c', file, 'shop']
  await lab.ok(1, 'stack', 'deploy', ...args)
  assert.equal(await tasksOfWeb(), before)
  assert.equal((await shoal('plan', '-c', file, 'shop')).status, 0)
})

test('docker stack deploy of a changed file becomes a revision of the stack', async () => {
  const file = write('three', 8092)
  assert.match(await lab.ok(1, 'stack', 'ls'), /shop +3/)
  assert.match(await lab.ok(1, 'stack', 'ps', 'shop'), /shop_web\.1/)
  await lab.ok(1, 'stack', 'deploy', '--detach=true', '--resolve-image', 'never', '-c', file, 'shop')
  await page(8092, 'key three page three')
  await eventually('a new revision', 30_000, async () =>
    /^4:noted/.test((await shoal('history', '--format', '{{.Revision}}:{{.Message}}', 'shop')).stdout)
      ? true
      : undefined,
  )
  await lab.ok(1, 'stack', 'rm', 'shop')
  assert.equal(await lab.ok(1, 'secret', 'ls', '-q'), '')
  await eventually('the stack is forgotten', 10_000, async () =>
    (await shoal('history', 'shop')).status === 1 ? true : undefined,
  )
})

test('stack rollback skips a crashing version that started from zero replicas', async () => {
  const file = join(lab.folder, 'paused.yaml')
  const deploy = async (command: string, replicas: number): Promise<void> => {
    const app = { image: 'busybox', command, stop_grace_period: '0s', deploy: { replicas } }
    writeFileSync(file, JSON.stringify({ services: { app } }))
    const { status, stderr } = await shoal('deploy', '--detach=true', '--resolve-image', 'never', '-c', file, 'paused')
    assert.equal(status, 0, stderr)
  }
  await deploy('sleep 1000', 0)
  await deploy('false', 1)
  await eventually('a task has failed', 30_000, async () =>
    (await lab.ok(1, 'service', 'ps', 'paused_app')).includes('Failed') ? true : undefined,
  )
  await deploy('sleep 2000', 1)
  const { stderr } = await shoal('rollback', '--detach=true', 'paused')
  assert.match(stderr, /^Revision 4 of the stack paused: rollback to 1$/m)
  assert.match(stderr, /^service paused_app: the rollback stops it, because it has 0 replicas in revision 1$/m)
})
