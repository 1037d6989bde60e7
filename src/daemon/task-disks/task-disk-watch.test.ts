import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { WrittenPaths } from '../../../agent/engine/container/written-paths.ts'
import type { DiskFigures, HostMount } from '../../../agent/kernel/kernel.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../platform/log/memory-logger.ts'
import { TaskDiskWatch } from './task-disk-watch.ts'

const [MIB, GIB, TIB] = [2 ** 20, 2 ** 30, 2 ** 40]
const NOW_MS = 1_700_000_000_000

function mount(mountPoint: string, type: string, device = mountPoint, isReadOnly = false): HostMount {
  return { mountPoint, type, device, isReadOnly, hasServer: type === 'nfs4' }
}

const MOUNTS = [
  mount('/proc', 'proc'),
  mount('/', 'ext4'),
  mount('/dev', 'devtmpfs'),
  mount('/sys/firmware/efi/efivars', 'efivarfs'),
  mount('/run', 'tmpfs'),
  mount('/snap/core/1', 'squashfs', 'loop', true),
  mount('/data', 'xfs'),
  mount('/data/containers/1/root', 'overlay'),
  mount('/mnt/db', 'ext4', 'sdb'),
  mount('/mnt/share', 'nfs4'),
  mount('/data/volumes/bound/_data', 'ext4', 'sdb'),
]
const LINKS: Readonly<Record<string, string>> = { '/srv/db': '../mnt/db', '/srv/share': '/mnt/share', '/loop': '/loop' }

function figures(totalBytes: number, freeBytes: number, more: Partial<DiskFigures> = {}): DiskFigures {
  return { bsize: 1, blocks: totalBytes, bfree: freeBytes, bavail: freeBytes, files: 10_000, ffree: 9_000, ...more }
}

function task(service: string, paths: readonly string[], endedMs?: number): WrittenPaths {
  return { name: `${service}.1`, labels: { 'com.docker.swarm.service.name': service }, paths, startedAt: '', endedMs }
}

/** A host on which every disk is full, until `answer` is replaced. */
function createHost(...containers: WrittenPaths[]) {
  const [clock, logger] = [new FakeClock(NOW_MS), new MemoryLogger()]
  const calls: string[] = []
  const state = { answer: async (_path: string): Promise<DiskFigures> => figures(GIB, 0) }
  const watch = new TaskDiskWatch({
    ...{ dataRoot: '/data', containers: () => containers, clock, logger },
    mounts: {
      list: () => (calls.push('list'), MOUNTS),
      readLink: path => (path.startsWith('/mnt/share') ? assert.fail(`${path} may hang`) : LINKS[path]),
      measure: (path, timeoutMs) => (calls.push(timeoutMs ? `${path} in a process` : path), state.answer(path)),
    },
  })
  const short = async (): Promise<readonly string[]> => {
    await watch.sample()
    return watch.shortages.map(({ mountPoint, users }) => `${mountPoint}: ${users.join(' ')}`)
  }
  return { watch, short, calls, state, containers, clock, logger }
}

test('a disk is named by its first mount point, with all that reach it by a link, a volume or a parent', async () => {
  const { short } = createHost(
    task('db', ['/srv/db/rows']),
    task('cache', ['/data/volumes/bound/_data']),
    { ...task('', ['/srv/share/files']), name: 'plain', labels: {} },
    task('backup', ['/mnt']),
  )
  assert.deepEqual(await short(), ['/mnt/db: db cache backup', '/mnt/share: plain backup', '/: backup'])
})

test("the data root's disk, virtual file systems, sockets and a mount of the whole host are not watched", async () => {
  const paths = ['/', '/proc', '/sys/firmware/efi/efivars', '/dev', '/run', '/var/docker.sock', '/snap/core/1']
  const { short, calls } = createHost(task('agent', [...paths, '/data/containers', '/data/volumes/plain/_data']))
  assert.deepEqual([await short(), await short()], [[], []])
  assert.deepEqual(calls, ['list'])
})

test('the mounts are read again after a while, since a disk may have become writable', async () => {
  const { short, calls, clock } = createHost(task('db', ['/mnt/db']))
  await short()
  await clock.advance(130_000)
  await short()
  assert.equal(calls.filter(call => call === 'list').length, 2)
})

test('a link that leads to itself ends the search', async () => {
  assert.deepEqual(await createHost(task('db', ['/loop'])).short(), ['/: db'])
})

test('a disk is short only if little is left both as a share and as an amount', async () => {
  const levelOf = async (...steps: readonly DiskFigures[]): Promise<string> => {
    const { watch, state } = createHost(task('db', ['/mnt/db']))
    for (const step of steps) {
      state.answer = async () => step
      await watch.sample()
    }
    const [disk] = watch.shortages
    return disk ? `${disk.isFull ? 'full' : 'nearly'} ${disk.isOfInodes ? 'inodes' : 'bytes'} ${disk.percent}` : 'room'
  }
  assert.equal(await levelOf(figures(20 * TIB, 0.8 * TIB)), 'room')
  assert.equal(await levelOf(figures(64 * MIB, 50 * MIB)), 'room')
  assert.equal(await levelOf(figures(0, 0, { files: 0, ffree: 0 })), 'room')
  assert.equal(await levelOf(figures(GIB, GIB / 2, { files: 0, ffree: 0 })), 'room')
  assert.equal(await levelOf(figures(GIB, GIB / 2, { ffree: 2 ** 64 })), 'room')
  assert.equal(await levelOf(figures(100 * GIB, 11 * GIB)), 'room')
  assert.equal(await levelOf(figures(100 * GIB, 9 * GIB)), 'nearly bytes 91')
  assert.equal(await levelOf(figures(100 * GIB, 9 * GIB), figures(100 * GIB, 11 * GIB)), 'nearly bytes 89')
  assert.equal(await levelOf(figures(100 * GIB, 0), figures(100 * GIB, 13 * GIB)), 'room')
  assert.equal(await levelOf(figures(100 * GIB, 0, { bfree: 5 * GIB })), 'full bytes 100')
  assert.equal(await levelOf(figures(GIB, GIB / 2, { ffree: 900 })), 'nearly inodes 91')
  assert.equal(await levelOf(figures(100 * GIB, 9 * GIB, { ffree: 0 })), 'full inodes 100')
})

test('the disk of a task that has ended stays watched for an hour, unless its successor runs without it', async () => {
  const { short, clock, containers } = createHost(task('db', ['/mnt/db'], NOW_MS), task('moved', ['/mnt/db'], NOW_MS))
  containers.push(task('moved', ['/data/x']), { ...task('', ['/mnt/db'], NOW_MS), name: 'plain', labels: {} })
  assert.deepEqual(await short(), ['/mnt/db: db'])
  await clock.advance(3_600_000)
  assert.deepEqual(await short(), [])
})

test('a silent server is asked by one process at a time, keeps its figures, and delays no other disk', async () => {
  const { watch, short, calls, state, clock, logger } = createHost(task('db', ['/mnt/db', '/mnt/share']))
  await short()
  await short()
  assert.deepEqual(calls.splice(0), ['list', '/mnt/db', '/mnt/share in a process', '/mnt/db'])
  let giveUp = (_error: Error): void => undefined
  const silence = new Promise<DiskFigures>((_, reject) => (giveUp = reject))
  state.answer = async path => (path === '/mnt/db' ? figures(GIB, GIB) : silence)
  await clock.advance(60_000)
  const waiting = watch.sample()
  await clock.advance(60_000)
  assert.deepEqual(await short(), ['/mnt/share: db'])
  assert.deepEqual(calls, ['/mnt/db', '/mnt/share in a process', '/mnt/db'])
  giveUp(new Error('no answer'))
  await waiting
  await clock.advance(60_000)
  assert.deepEqual(await short(), ['/mnt/share: db'])
  assert.equal(logger.lines.length, 1)
})
