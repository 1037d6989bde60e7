import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readlinkSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../../src/platform/log/memory-logger.ts'
import type { HostMount } from '../../kernel/kernel.ts'
import { Disks } from './disks.ts'

function host(t: TestContext) {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'shoal-disks-')))
  t.after(() => rmSync(root, { recursive: true }))
  const [point, fstab, clock] = [join(root, 'my disk'), join(root, 'fstab'), new FakeClock()]
  mkdirSync(point)
  const state = { types: [] as string[], onProbe: (): unknown => undefined }
  const mountOf = (type: string): HostMount => ({
    mountPoint: point,
    type,
    device: '',
    isReadOnly: false,
    hasServer: type === 'autofs',
  })
  const mounts = {
    list: () => state.types.map(mountOf),
    readLink: (path: string) => (basename(path) === 'link' ? readlinkSync(path) : undefined),
    probe: async () => void state.onProbe(),
  }
  const recordOf = (at: string): string => join(root, 'records', encodeURIComponent(at))
  const disks = new Disks({ mounts, fstab, recordOf, clock, logger: new MemoryLogger() })
  const waits = (path = join(point, 'app')): Promise<boolean> =>
    disks.require(path).then(
      () => false,
      () => true,
    )
  const list = (rest: string, source = 'UUID=1'): void =>
    writeFileSync(fstab, `${source} ${point.replace(' ', '\\040')}/ ${rest}\n`)
  const useOnce = async (type = 'ext4'): Promise<void> => {
    state.types = [type]
    assert.equal(await waits(), false)
    state.types = []
  }
  return {
    root,
    point,
    clock,
    state,
    disks,
    waits,
    list,
    useOnce,
    addFile: () => writeFileSync(join(point, 'file'), ''),
  }
}

test('a line of fstab counts unless it is a comment, is mounted by hand, or is no disk', async t => {
  const { waits, list } = host(t)
  assert.equal(await waits(), false)
  for (const [rest, source, isAwaited] of [
    ['ext4 nofail 0 2', 'UUID=1', true],
    ['none bind', '/srv', true],
    ['ext4 nofail', '#UUID=1', false],
    ['ext4 noauto', 'UUID=1', false],
    ['nfs noauto,x-systemd.automount', 'nas:/', true],
    ['tmpfs size=1G', 'tmpfs', false],
  ] as const) {
    list(rest, source)
    assert.equal(await waits(), isAwaited, rest)
  }
})

test('a stale line holds up no files, but empty folders are no data', async t => {
  const { point, waits, list, addFile } = host(t)
  list('ext4 nofail')
  mkdirSync(join(point, 'app/empty'), { recursive: true })
  assert.equal(await waits(), true)
  addFile()
  assert.equal(await waits(), false)
})

test('files below a used disk count as an outdated copy until its line is removed', async t => {
  const { point, waits, list, useOnce, addFile } = host(t)
  list('ext4 nofail')
  await useOnce()
  addFile()
  assert.equal(await waits(), true)
  list('ext4 nofail', '#')
  assert.equal(await waits(), false)
  rmSync(join(point, 'file'))
  assert.equal(await waits(), false, 'the disk is forgotten')
})

test('a used disk is awaited without a line, also through a link and when its mount point is gone', async t => {
  const { root, point, waits, useOnce } = host(t)
  await useOnce('zfs')
  rmSync(point, { recursive: true })
  symlinkSync('my disk/shoal', join(root, 'link'))
  assert.deepEqual([await waits(join(root, 'link/volumes')), await waits(root)], [true, false])
})

test('a tmpfs and a FUSE mount are not remembered', async t => {
  const { waits, useOnce } = host(t)
  for (const type of ['tmpfs', 'fuse.rclone']) await useOnce(type)
  assert.equal(await waits(), false)
})

test('an automount is triggered, and counts once its disk is on top', async t => {
  const { state, disks, waits, list } = host(t)
  list('ext4 x-systemd.automount')
  state.types = ['autofs']
  assert.equal(await waits(), true)
  state.onProbe = () => (state.types = ['autofs', 'ext4'])
  await disks.recheck()
  assert.deepEqual([disks.awaited, await waits()], [[], false])
})

test('a disk that nothing asks for any more is no longer reported', async t => {
  const { point, clock, disks, waits, list } = host(t)
  list('ext4 nofail')
  await waits()
  await disks.recheck()
  assert.deepEqual(disks.awaited, [{ mountPoint: point, isInFstab: true, record: '' }])
  await clock.advance(200_000)
  await disks.recheck()
  assert.deepEqual(disks.awaited, [])
})
