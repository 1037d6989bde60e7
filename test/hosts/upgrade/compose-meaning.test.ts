/** An unchanged folder is deployed over its stack of 0.2.0. */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, VERSION_0_2 } from './released-build.ts'

test('no data is lost, and the plan says what changes its meaning', async () => {
  const released = await releasedBuild(VERSION_0_2)
  await using lab = await Lab.up('shoaloldup', 0, { idleHosts: 1, images: false })
  await startBuild(lab, released, 1)
  await Promise.all([lab.form(1, 1), lab.importBusybox([1])])
  const folder = join(lab.folder, 'shop')
  const server = { init: true, command: 'sleep 900' }
  const busybox = { image: 'busybox', pull_policy: 'never' }
  const services = {
    cache: { ...server, build: '.' },
    db: { ...server, ...busybox, volumes: ['rows:/data', `${folder}-host:/host`] },
    migrate: { ...busybox, command: 'true' },
    web: { ...server, ...busybox, depends_on: { migrate: { condition: 'service_completed_successfully' } } },
  }
  for (const path of [folder, `${folder}-host`]) mkdirSync(path)
  writeFileSync(join(folder, 'Dockerfile'), 'FROM busybox\nVOLUME /data\n')
  writeFileSync(join(folder, 'compose.yaml'), JSON.stringify({ services, volumes: { rows: {} } }))
  const up = async (build: string): Promise<string> => {
    const args = ['-H', `unix://${lab.socket(1)}`, 'up', '-q', '-f', join(folder, 'compose.yaml')]
    const { status, stdout, stderr } = await run(join(build, 'deploy/bin/shoal'), args, { timeoutMs: 180_000 })
    assert.equal(status, 0, stdout + stderr)
    return stdout + stderr
  }
  const files = ['cache.1 /data/file', 'db.1 /data/file', 'db.1 /host/file'].map(each => each.split(' '))
  await up(released)
  for (const [task, path] of files) await lab.ok(1, 'exec', `shop_${task}`, 'sh', '-c', `echo kept >${path}`)

  await lab.lab('kill', '1')
  await lab.start(1)
  await eventually('the node is ready', 60_000, async () => /Ready/.test(await lab.ok(1, 'node', 'ls')) || undefined)
  const said = await up(resolve('.'))
  assert.match(
    said,
    /^cache keeps the meaning that it was deployed with, since a new task would lose its files in \/data/m,
  )
  assert.match(said, /^~ service shop_migrate.*\n( {4}.*\n)* {4}restart: on-failure -> no$/m)
  assert.match(said, /work as under Compose/)
  for (const [task, path = ''] of files) assert.equal(await lab.ok(1, 'exec', `shop_${task}`, 'cat', path), 'kept')
  assert.match(await up(resolve('.')), /is up to date/)
})
