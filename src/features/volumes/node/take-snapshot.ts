import { createId } from '../../../base/ids.ts'
import type { TakeSnapshot } from './job-runner.ts'
import { LocalSource } from './transfer/local-source.ts'
import { requireRsync } from './transfer/rsync.ts'
import type { TransferDeps } from './transfer/transfer-jobs.ts'
import { TreeReceiver } from './transfer/tree-receiver.ts'

/** Longest freeze for a backup if no label limits it. A long pause once a day is better than no backup. */
const BACKUP_FREEZE_MS = 5 * 60_000

/**
 * Returns a function that snapshots local volumes: by reflink if the file system supports it, or else by rsync to the
 * same disk. If freezing is disabled, the snapshot is the live folders, and the `after` hook runs on disposal.
 */
export function snapshotTaker({
  host,
  trees,
  check,
}: Omit<TransferDeps, 'incomingTasksOf' | 'transport'>): TakeSnapshot {
  return async (volumes, signal) => {
    for (const volume of volumes) await check(volume)
    const treeId = createId(host.random)
    const ids = volumes.map(({ id }) => id)
    const source = new LocalSource({ host, trees, volumes, purpose: 'copy', freezeDefaultMs: BACKUP_FREEZE_MS, signal })
    const held = trees.hold(treeId, ids)
    const dispose = async (): Promise<void> => {
      await source[Symbol.asyncDispose]()
      await held[Symbol.asyncDispose]()
    }
    const snapshot = (folderOf: (id: string) => string, ageMs: number) => ({
      paths: new Map(ids.map(id => [id, folderOf(id)])),
      atMs: Math.round(host.clock.nowMs() - ageMs),
      pauseMs: source.pauseMs,
      [Symbol.asyncDispose]: dispose,
    })
    try {
      if (source.freezeMs > 0) await source.describe()
      if (source.freezeMs === 0 || (await source.canClone())) {
        await source.before()
        if (source.freezeMs > 0) await source.hold(host.clock.nowMs())
        return snapshot(id => source.folderOf(id), source.freezeMs > 0 ? await source.release() : 0)
      }
      await requireRsync(host.kernel.processes, host.hostname)
      const receiver = new TreeReceiver({ host, trees, source, volumes, treeId, signal })
      await receiver.catchUp()
      return snapshot(id => trees.dataOf(id, treeId), await receiver.finish(false))
    } catch (error) {
      await dispose()
      throw error
    }
  }
}
