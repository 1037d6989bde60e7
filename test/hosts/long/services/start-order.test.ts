/** A database, its migration and a web server start in this order: at first, and after hosts have lost power. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2, 3]
const SOON_MS = 60_000

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalorder', HOSTS.length)
  await lab.form(HOSTS.length, HOSTS.length)
})
after(async () => dispose(lab))

/** Each writes a line when it begins its work; the database needs a while for that. */
const stackOf = (folder: string, version: number, migrationSeconds: number): string => `
version: "3.8"
services:
  web:
    image: busybox
    command: sh -c 'echo web ${version} >>/log/order; exec sleep 10000'
    stop_grace_period: 0s
    volumes: ["${folder}:/log"]
    deploy:
      replicas: 2
      restart_policy: { delay: 0s }
      update_config: { monitor: 1s, parallelism: 0 }
      labels: { shoal.depends-on: "db:healthy,migrate:completed" }
  migrate:
    image: busybox
    command: sh -c 'sleep ${migrationSeconds}; echo migrate ${version} >>/log/order'
    volumes: ["${folder}:/log"]
    deploy:
      mode: replicated-job
      labels: { shoal.depends-on: "db:healthy" }
  db:
    image: busybox
    command: sh -c 'sleep 2; echo db >>/log/order; exec httpd -f -h /'
    stop_grace_period: 0s
    healthcheck: { test: "wget -qO /dev/null http://127.0.0.1/bin/sh", interval: 500ms, retries: 20 }
    volumes: ["${folder}:/log"]
    deploy: { restart_policy: { delay: 0s } }
`

const order = (): string => join(lab.folder, 'order')
const lines = (): readonly string[] => readFileSync(order(), 'utf8').trim().split('\n')

async function deploy(version: number, migrationSeconds = 1): Promise<void> {
  writeFileSync(order(), '')
  const file = join(lab.folder, 'shop.yaml')
  writeFileSync(file, stackOf(lab.folder, version, migrationSeconds))
  await lab.ok(1, 'stack', 'deploy', '--detach=true', '--resolve-image', 'never', '-c', file, 'shop')
}

/** Waits until the database and both web servers run, and no task of a host is still taken for running. */
async function untilAllRun(expected: (lines: readonly string[]) => boolean): Promise<readonly string[]> {
  let seen = ''
  return eventually('all run in order', SOON_MS, async () => {
    const running = await lab.ok(1, 'service', 'ls', '--format', '{{.Name}} {{.Replicas}}')
    seen = `${running}\n${lines().join(', ')}`
    const isUp = /shop_db 1\/1/.test(running) && /shop_web 2\/2/.test(running)
    return isUp && expected(lines()) ? lines() : undefined
  }).catch(async (cause: unknown) => {
    throw new Error(`${seen}\n${await lab.ok(1, 'stack', 'ps', '--no-trunc', 'shop')}`, { cause })
  })
}

async function powerFails(hosts: readonly number[]): Promise<void> {
  writeFileSync(order(), '')
  await Promise.all(hosts.map(async host => lab.lab('reboot', String(host))))
  await Promise.all(hosts.map(async host => lab.start(host)))
}

test('shoal.depends-on starts a stack with its database, and its web servers last', async () => {
  await deploy(1)
  await eventually('the web server waits', SOON_MS, async () => {
    const tasks = await lab.ok(1, 'service', 'ps', '--no-trunc', '--format', '{{.CurrentState}} {{.Error}}', 'shop_web')
    return /^Pending .*waits for shop_db to be healthy and shop_migrate to complete/.test(tasks) ? true : undefined
  })
  assert.deepEqual(await untilAllRun(found => found.length === 4), ['db', 'migrate 1', 'web 1', 'web 1'])
})

test('a new version waits for its migration, whichever service the client updates first', async () => {
  await deploy(2)
  assert.deepEqual(await untilAllRun(found => found.length === 3), ['migrate 2', 'web 2', 'web 2'])
})

test('after an outage of all hosts services start in order, and the migration does not run again', async t => {
  await powerFails(HOSTS)
  const beganMs = performance.now()
  assert.deepEqual(await untilAllRun(found => found.length === 3), ['db', 'web 2', 'web 2'])
  t.diagnostic(`all ran ${Math.round(performance.now() - beganMs)} ms after the daemons did`)
})

test('tasks of a host that lost power wait until the database, which was on it too, is healthy', async t => {
  const host = Number(
    (await lab.ok(1, 'service', 'ps', '-f', 'desired-state=running', '--format', '{{.Node}}', 'shop_db')).slice(1),
  )
  const lost = (await lab.ok(host, 'ps', '-q')).split('\n').length
  await powerFails([host])
  const found = await untilAllRun(all => all.filter(line => line !== '').length >= lost)
  t.diagnostic(`h${host} lost ${lost} tasks; then began ${found.join(', ')}`)
  assert.equal(found[0], 'db')
})

test('a web server that crashes during a migration returns in its old version, also after a new label', async () => {
  await lab.ok(1, 'service', 'update', '--detach=false', '--label-add', 'owner=sales', 'shop_web')
  await deploy(3, 600)
  await eventually('the update waits', SOON_MS, async () => {
    const message = await lab.ok(1, 'service', 'inspect', '--format', '{{json .UpdateStatus}}', 'shop_web')
    return message.includes('waits for shop_migrate to complete') ? true : undefined
  })
  const nodes = await lab.ok(1, 'service', 'ps', '-f', 'desired-state=running', '--format', '{{.Node}}', 'shop_web')
  const host = Number(nodes.slice(1, 2))
  const [container = ''] = (await lab.ok(host, 'ps', '-q', '-f', 'name=shop_web')).split('\n')
  await lab.ok(host, 'kill', container)
  assert.deepEqual(await untilAllRun(found => found.includes('web 2')), ['web 2'])
})
