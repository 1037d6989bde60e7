/** The cluster's backups of 0.4.0 are restored: onto a new cluster, and onto the upgraded one. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, VERSION_0_4 } from './released-build.ts'

const STACK = {
  services: { db: { image: 'busybox', init: true, command: 'sleep 900', volumes: ['rows:/data'], secrets: ['key'] } },
  volumes: { rows: {} },
  secrets: { key: { file: 'key' } },
}

test('a restore takes the newest backup of 0.4.0, or the named one, with its secret', async () => {
  const released = await releasedBuild(VERSION_0_4)
  await using lab = await Lab.up('shoaloldbackup', 0, { idleHosts: 2, images: false })
  await Promise.all([startBuild(lab, released, 1), lab.start(2)])
  await Promise.all([lab.form(1, 1), lab.importBusybox([1, 2])])
  const shoal = async (build: string, host: number, ...args: readonly string[]): Promise<string> => {
    const words = ['-H', `unix://${lab.socket(host)}`, ...args]
    const { status, stdout, stderr } = await run(join(build, 'deploy/bin/shoal'), words, { timeoutMs: 180_000 })
    assert.equal(status, 0, stdout + stderr)
    return stdout + stderr
  }
  const stored = (host: number): Promise<string> =>
    lab.ok(host, 'exec', 'shop_db.1', 'cat', '/data/row', '/run/secrets/key')
  const file = join(lab.folder, 'stack.json')
  const settings = join(lab.folder, 'backups.env')
  writeFileSync(file, JSON.stringify(STACK))
  writeFileSync(join(lab.folder, 'key'), 'sesame')
  writeFileSync(settings, `RESTIC_REPOSITORY=${join(lab.folder, 'repository')}\nRESTIC_PASSWORD=x\n`)
  await shoal(released, 1, 'stack', 'deploy', '-q', '--detach=false', '--resolve-image', 'never', '-c', file, 'shop')
  await shoal(released, 1, 'backup', 'enable', settings)
  const save = async (row: string): Promise<string> => {
    await lab.ok(1, 'exec', 'shop_db.1', 'sh', '-c', `echo ${row} >/data/row`)
    return /as backup (\w+)/.exec(await shoal(released, 1, 'backup', 'create'))?.[1] ?? assert.fail('no backup id')
  }
  const first = await save('first')
  await save('second')

  const current = resolve('.')
  await lab.ok(2, 'swarm', 'init', '--advertise-addr', '10.99.0.2')
  assert.match(await shoal(current, 2, 'backup', 'restore', '--yes', settings), /Restored/)
  assert.equal(await stored(2), 'second\nsesame')

  await lab.lab('kill', '1')
  await lab.start(1)
  await eventually('the node is ready', 60_000, async () => /Ready/.test(await lab.ok(1, 'node', 'ls')) || undefined)
  assert.match(await shoal(current, 1, 'backup', 'restore', '--yes', '--stack', 'shop', '--backup', first), /Restored/)
  assert.equal(await stored(1), 'first\nsesame')
})
