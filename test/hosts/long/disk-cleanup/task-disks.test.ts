/** Disks beside the data root's that tasks write to: loop devices, and a FUSE mount whose server falls silent. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { createLinuxKernel } from '../../../../agent/kernel/linux/linux-kernel.ts'
import type { TroubleJson, TroublesJson } from '../../../../src/api/engine/trouble-json.ts'
import { ApiClient } from '../../../../src/client/api-client.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 120_000
const POLL_MS = 500
/** A FUSE server that reads no request. It ends with the lab's host. */
const SILENT_SERVER = `exec 3<>/dev/fuse
mount -i -c -n -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 silent share
sleep 900 </dev/null >/dev/null 2>&1 &`

test('the process that measures network mounts reads the same size as the daemon, and reports errors', async () => {
  const { mounts } = createLinuxKernel()
  const [direct, timed] = [await mounts.measure('/'), await mounts.measure('/', WAIT_MS)]
  assert.equal(timed.bsize * timed.blocks, direct.bsize * direct.blocks)
  assert.ok(timed.bavail > 0 && timed.bavail <= timed.bfree && timed.bfree <= timed.blocks, JSON.stringify(timed))
  await assert.rejects(mounts.measure('/no/such/folder', WAIT_MS), /no such file/i)
})

test('disks that run out of bytes or inodes are troubles, beside a hung mount, and keep no task away', async () => {
  await using lab = await Lab.up('shoaltaskdisks', 1, { flags: ['--metrics-addr', '0.0.0.0:9323'] })
  const home = join(lab.folder, 'h1')
  const onHost = async (script: string): Promise<string> => {
    const { status, stdout, stderr } = await lab.lab('exec', '1', 'sh', '-ec', `cd "$0"; ${script}`, home)
    assert.equal(status, 0, stderr)
    return stdout.trim()
  }
  const create = (name: string, ...mounts: readonly string[]): Promise<string> => {
    const flags = [
      '-q',
      '--init',
      '--no-resolve-image',
      '--update-monitor',
      '100ms',
      '--name',
      name,
      ...mounts.flatMap(each => ['--mount', each]),
    ]
    return lab.ok(1, 'service', 'create', ...flags, 'busybox', 'sleep', '900')
  }
  const untilTroubles = (...titles: readonly string[]): Promise<readonly TroubleJson[]> => {
    const look = async (): Promise<readonly TroubleJson[]> => {
      const client = new ApiClient({ kind: 'unix', path: lab.socket(1) })
      const { Troubles }: TroublesJson = await client.get('/shoal/troubles')
      const sorted = Troubles.toSorted((a, b) => a.Title.localeCompare(b.Title))
      assert.deepEqual(
        sorted.map(({ Title }) => Title.split(':')[0]),
        titles,
      )
      return sorted
    }
    return eventually('the troubles', WAIT_MS, look, POLL_MS)
  }
  await lab.form(1, 1)
  await onHost(`for disk in bytes inodes; do truncate -s 32M $disk.img; mkfs.ext4 -q -N 64 $disk.img; mkdir $disk
    mount -o loop $disk.img $disk; done; mkdir share; ln -s bytes link`)
  await create('db', `type=bind,src=${home}/link,dst=/data`)
  await create('reader', `type=bind,src=${home}/bytes,dst=/data,readonly`, 'type=bind,src=/,dst=/host')
  await create('mail', `src=mail,dst=/data,volume-opt=type=none,volume-opt=o=bind,volume-opt=device=${home}/inodes`)
  await create('files', `type=bind,src=${home}/share,dst=/data`)
  await onHost(SILENT_SERVER)
  await onHost('! cat /dev/zero >bytes/rows; for at in $(seq 100); do touch inodes/$at || break; done')
  // A start makes the daemon look at the mounts again, and so find the silent one.
  await create('late', `type=bind,src=${home}/bytes,dst=/data`)

  const [bytes, inodes] = await untilTroubles(
    `The disk at ${home}/bytes on h1 is full`,
    `The disk at ${home}/inodes on h1 has no inodes left`,
  )
  assert.match(bytes?.Cause ?? '', /^It is written to by db, late\./)
  assert.match(inodes?.Cause ?? '', /^It is written to by mail\./)
  await eventually(
    'the silent mount is given up',
    WAIT_MS,
    async () => /share: no answer within/.test(readFileSync(join(home, 'shoal.log'), 'utf8')) || undefined,
  )
  await create('web')

  const metrics = await lab.fetch(1, 9323, '/metrics')
  assert.ok(metrics.includes(`shoal_task_disk_free_bytes{mountpoint="${home}/bytes"} 0\n`))
  assert.ok(metrics.includes(`shoal_task_disk_free_inodes{mountpoint="${home}/inodes"} 0\n`))
  for (const file of ['deploy/prometheus/shoal.rules.yml', 'deploy/grafana/shoal.json'])
    for (const [name] of readFileSync(file, 'utf8').matchAll(/\bshoal_task_disk_\w+/g))
      assert.ok(metrics.includes(`\n${name}{`), name)

  await onHost('umount -l share; rm bytes/rows inodes/[0-9]*')
  await untilTroubles()
})
