import { BACKUP_NODE_RPC } from '../../../../api/generated/methods.ts'
import type { AnswerSearchRequest, BackupSearch } from '../../../../api/generated/backups.ts'
import { hasCode, messageOf, ShoalError } from '../../../../base/errors.ts'
import { TaskGroup } from '../../../../base/async/task-group.ts'
import { writersOf, type VolumeHost } from '../volume-host.ts'
import type { FindJobs, TakeSnapshot, TreeFolders } from '../volume-job.ts'
import { findBackupJobs, type BackupJobParts } from './backup-jobs.ts'
import type { OpenRepository } from './repository.ts'
import { resticFailed } from './restic-errors.ts'

/** So many of the newest backups fit one message. */
const BACKUPS_MAX = 2_000
const RECONNECT_MS = 1_000
/** While the leader is of an older build. */
const RECONNECT_OLD_MS = 10_000

export function backupJobs(
  host: VolumeHost,
  open: OpenRepository,
  trees: TreeFolders,
  takeSnapshot: TakeSnapshot,
): FindJobs {
  const parts: BackupJobParts = {
    nodeId: host.nodeId,
    clock: host.clock,
    open,
    trees,
    takeSnapshot,
    writersOf: names => writersOf(host, names),
    call: (method, request, options) => host.leader.call(method, request, options),
  }
  return volumes => findBackupJobs(parts, volumes)
}

/** Lists repositories for the leader, until `signal` aborts. The leader limits how many are listed at once. */
export async function answerSearches(host: VolumeHost, open: OpenRepository, signal: AbortSignal): Promise<void> {
  await using group = new TaskGroup(host.logger)
  for (;;) {
    let pauseMs = RECONNECT_MS
    try {
      for await (const search of host.leader.stream(BACKUP_NODE_RPC.watchSearches, {}, signal))
        group.run('list backups', async life => {
          await host.leader.call(BACKUP_NODE_RPC.answerSearch, await answerOf(open, search, life), { signal: life })
        })
    } catch (error) {
      if (hasCode(error, 'no-such-method')) pauseMs = RECONNECT_OLD_MS
    }
    await host.clock.sleep(pauseMs, signal)
  }
}

async function answerOf(open: OpenRepository, search: BackupSearch, signal: AbortSignal): Promise<AnswerSearchRequest> {
  try {
    return { id: search.id, backups: (await open(search.settings).find(search, signal)).slice(-BACKUPS_MAX) }
  } catch (error) {
    signal.throwIfAborted()
    const { kind, code, message } = error instanceof ShoalError ? error : resticFailed(messageOf(error))
    return { id: search.id, backups: [], error: { kind, code, message } }
  }
}
