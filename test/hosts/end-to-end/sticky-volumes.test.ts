/** The thin path of sticky volumes; long/volumes/volume-moves and long/volumes/volume-failures have the rest. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Lab } from '../../support/lab.ts'
import { VolumeLab } from '../../support/volume-lab.ts'

test('a prune keeps the data, and a drain takes it along, onto a disk that is mounted for volumes', async () => {
  await using lab = await Lab.up('shoalsticky', 1, { idleHosts: 1 })
  const mount = 'mkdir -p "$0" && mount -t tmpfs -o size=8m disk "$0"'
  await lab.lab('exec', '2', 'sh', '-c', mount, join(lab.folder, 'h2/data/volumes'))
  await lab.start(2)
  assert.match((await lab.lab('exec', '2', 'cat', '/proc/mounts')).stdout, /^disk .*volumes tmpfs/m)
  await Promise.all([lab.form(2, 1), lab.importBusybox([2])])
  const cluster = new VolumeLab(lab)
  await lab.ok(1, 'volume', 'create', 'data')
  writeFileSync(join(cluster.dataOf(1, 'data'), 'file'), 'kept')
  await cluster.create('db', ['data'], '--replicas', '0')
  assert.match(await lab.ok(1, 'volume', 'prune', '-af'), /^Total reclaimed space: 0B/)
  await cluster.shoal('volume', 'follow', 'db')
  await cluster.docker('service', 'scale', '-d', 'db=1')
  await cluster.hostOf('db', 1)
  assert.match(await cluster.shoal('node', 'update', '--availability', 'drain', '--detach=false', 'h1'), /on node h2/)
  await cluster.hostOf('db', 2)
  assert.equal(readFileSync(join(cluster.dataOf(2, 'data'), 'file'), 'utf8'), 'kept')
  assert.match(await cluster.shoal('volume', 'status'), /^data +h2 +here +db/m)
  assert.match(await cluster.refusal('volume', 'move', 'data', '--to', 'h1'), /h1 cannot take it: availability drain/)
})
