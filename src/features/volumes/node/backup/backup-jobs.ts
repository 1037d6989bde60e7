import { make } from '../../../../api/codec/codec.ts'
import type {
  AnswerSearchRequest,
  BackupSearch,
  ClaimBackupResponse,
  ReportBackupRequest,
} from '../../../../api/generated/backups.ts'
import { BACKUP_NODE_RPC, VOLUME_NODE_RPC } from '../../../../api/generated/methods.ts'
import type { BackupJob, Volume, VolumeTransfer } from '../../../../api/generated/objects.ts'
import type { TransferStep } from '../../../../api/generated/volumes.ts'
import { volumeName } from '../../../../api/swarm/volume/volume-labels.ts'
import { TaskGroup } from '../../../../base/async/task-group.ts'
import type { Clock } from '../../../../base/clock.ts'
import { hasCode, messageOf, ShoalError } from '../../../../base/errors.ts'
import type { RpcCallOptions, RpcMethod } from '../../../../base/rpc.ts'
import { sha256Hex } from '../../../../system/sha256.ts'
import type { FindJobs, VolumeRecordWaiter, TakeSnapshot, StagingFolders, VolumeJob } from '../job-runner.ts'
import { containersMounting, type VolumeHost, type MountingContainer } from '../volume-host.ts'
import type { OpenRepository } from './repository.ts'
import { assertComplete } from '../../../../daemon/restic/list-snapshots.ts'
import { resticFailedError } from '../../../../daemon/restic/restic-errors.ts'
import type { SaveBackupRequest } from './save-backup.ts'

/** Maximum number of backups in a listing, so that it fits into one RPC message. The newest are returned. */
const LISTED_BACKUPS_MAX = 2_000
const RECONNECT_MS = 1_000
/** Reconnect delay when the leader runs an older version that lacks the RPC. */
const OUTDATED_LEADER_RECONNECT_MS = 10_000

export function createBackupJobFinder(
  host: VolumeHost,
  open: OpenRepository,
  trees: StagingFolders,
  takeSnapshot: TakeSnapshot,
): FindJobs {
  const deps: BackupJobDeps = {
    nodeId: host.nodeId,
    clock: host.clock,
    open,
    trees,
    takeSnapshot,
    writersOf: names => containersMounting(host, names),
    call: (method, request, options) => host.leader.call(method, request, options),
  }
  return volumes => findBackupJobs(deps, volumes)
}

/** Lists repositories for the leader, until `signal` aborts. The leader limits how many are listed at once. */
export async function serveBackupSearches(host: VolumeHost, open: OpenRepository, signal: AbortSignal): Promise<void> {
  await using group = new TaskGroup(host.logger)
  for (;;) {
    let pauseMs = RECONNECT_MS
    try {
      for await (const search of host.leader.stream(BACKUP_NODE_RPC.watchSearches, {}, signal))
        group.run('list backups', async life => {
          await host.leader.call(BACKUP_NODE_RPC.answerSearch, await runSearch(open, search, life), { signal: life })
        })
    } catch (error) {
      if (hasCode(error, 'no-such-method')) pauseMs = OUTDATED_LEADER_RECONNECT_MS
    }
    await host.clock.sleep(pauseMs, signal)
  }
}

async function runSearch(
  open: OpenRepository,
  search: BackupSearch,
  signal: AbortSignal,
): Promise<AnswerSearchRequest> {
  try {
    const { backups, warnings } = await open(search.settings).find(search, signal)
    return { id: search.id, backups: backups.slice(-LISTED_BACKUPS_MAX), warnings }
  } catch (error) {
    signal.throwIfAborted()
    const { kind, code, message } = error instanceof ShoalError ? error : resticFailedError(messageOf(error))
    return { id: search.id, backups: [], warnings: [], error: { kind, code, message } }
  }
}

const RETRY_INTERVAL_MS = 2_000

interface BackupJobDeps {
  readonly nodeId: string
  readonly clock: Clock
  readonly open: OpenRepository
  readonly trees: StagingFolders
  readonly takeSnapshot: TakeSnapshot
  readonly writersOf: (names: readonly string[]) => Promise<readonly MountingContainer[]>
  readonly call: <Req, Res>(method: RpcMethod<Req, Res>, request: Req, options: RpcCallOptions) => Promise<Res>
}

/** Returns the backup and restore jobs that the volume records assign to this node. */
function findBackupJobs(deps: BackupJobDeps, volumes: readonly Volume[]): readonly VolumeJob[] {
  const jobs = new Map<string, VolumeJob>()
  for (const { nodeId, backups, move } of volumes) {
    const job = backups?.job
    if (job !== undefined && nodeId === deps.nodeId) {
      const members = volumes.filter(volume => volume.backups?.job?.id === job.id)
      jobs.set(job.id, { id: `backup/${job.id}`, run: signal => backUp(deps, job, members, signal) })
    }
    if (move?.restore !== undefined && move.toNodeId === deps.nodeId) {
      const names = volumes.filter(volume => volume.move?.id === move.id).map(volumeName)
      const run: VolumeJob['run'] = (signal, latest) => runRestoreJob(deps, move, names, latest, signal)
      jobs.set(move.id, { id: `restore/${move.id}`, trees: [move.id], run })
    }
  }
  return [...jobs.values()]
}

async function backUp(
  deps: BackupJobDeps,
  job: BackupJob,
  volumes: readonly Volume[],
  signal: AbortSignal,
): Promise<void> {
  const request = (fields: Partial<ReportBackupRequest>): ReportBackupRequest => ({
    jobId: job.id,
    error: '',
    ...fields,
  })
  let isReporting = false
  const onProgress = (bytes: number, totalBytes: number): void => {
    if (isReporting) return
    isReporting = true
    const done = (): void => {
      isReporting = false
    }
    const progress = make('TransferProgress', { bytes, totalBytes })
    deps.call(BACKUP_NODE_RPC.report, request({ progress }), { signal }).then(done, done)
  }
  const takeSource: SaveBackupRequest['takeSource'] = order => deps.takeSnapshot(volumes, order, signal)
  let outcome: Partial<ReportBackupRequest>
  try {
    const { settings, clusterId, incarnation, services, images, expectsRepository } = await acquireRepository(
      deps,
      job.id,
      signal,
    )
    onProgress(0, 0)
    const repository = deps.open(settings)
    const volumeIds = volumes.map(({ id }) => id).sort()
    const hash = sha256Hex([...volumeIds, incarnation ?? []].flat().join()).slice(0, 12)
    const series = job.pool === undefined ? hash : `${hash}/${job.pool}`
    const hostnames = volumes.flatMap(volume => volume.hostnames)
    const labels = {
      hostname: volumes[0]?.hostname ?? '',
      clusterId,
      incarnation,
      series,
      volumeIds,
      services,
      images,
      hostnames,
    }
    const kept = volumes.flatMap(({ backups }) => backups?.kept?.ids ?? [])
    const saved = await repository.save(
      { labels, keep: job.keep, kept, expectsRepository, takeSource, onProgress },
      signal,
    )
    outcome = { result: make('BackupResult', { ...saved, repository: repository.address }) }
  } catch (error) {
    signal.throwIfAborted()
    outcome = { error: messageOf(error) }
  }
  await callWithRetry(deps, BACKUP_NODE_RPC.report, request(outcome), signal)
}

async function runRestoreJob(
  deps: BackupJobDeps,
  move: VolumeTransfer,
  names: readonly string[],
  latest: VolumeRecordWaiter,
  signal: AbortSignal,
): Promise<void> {
  const report = (step: TransferStep, error = ''): Promise<unknown> =>
    callWithRetry(
      deps,
      VOLUME_NODE_RPC.report,
      make('ReportTransferRequest', { transferId: move.id, step, error }),
      signal,
    )
  try {
    // If the job starts in a later phase, the daemon has restarted and the backup is already fully downloaded.
    if (move.phase === 'copying' && move.restore?.isStaged !== true) {
      checkNoMountingContainer((await deps.writersOf(names)).filter(({ service }) => service === ''))
      await restoreIntoStagingFolders(deps, move, signal)
      await report('synced')
    }
    await latest.until(all => all.find(each => each.move?.id === move.id && each.move.phase === 'finishing'), signal)
    checkNoMountingContainer(await deps.writersOf(names))
  } catch (error) {
    signal.throwIfAborted()
    await report('failed', messageOf(error))
    return
  }
  await report('complete')
}

/**
 * Throws if a container uses the volume. The leader stops only tasks for which the volume is sticky, and any other
 * container would keep running on the old data.
 */
function checkNoMountingContainer([writer]: readonly MountingContainer[]): void {
  if (writer === undefined) return
  const remedy =
    writer.service === ''
      ? `container ${writer.name} uses it; stop it`
      : `service ${writer.service} uses it; scale it to 0`
  throw new ShoalError('failed-precondition', 'restore-refused', `${remedy} first`)
}

async function restoreIntoStagingFolders(
  deps: BackupJobDeps,
  move: VolumeTransfer,
  signal: AbortSignal,
): Promise<void> {
  const { backupId = '', names = {}, isTest } = move.restore ?? {}
  const { settings } = await acquireRepository(deps, move.id, signal)
  const repository = deps.open(settings)
  const found = await repository.find({ volume: '', backupId }, signal)
  const [backup] = found.backups
  if (backup === undefined) assertComplete(found)
  if (backup === undefined || !Object.values(names).every(name => backup.volumes.includes(name)))
    throw new ShoalError('not-found', 'no-such-backup', `the repository no longer has backup ${backupId.slice(0, 8)}`)
  const folders = new Map<string, string>()
  for (const [id, name] of Object.entries(names)) folders.set(name, await deps.trees.open(id, move.id))
  const sent = await repository.restore(backup, folders, signal, isTest)
  for (const [id, name] of Object.entries(names))
    await deps.trees.complete(id, move.id, {
      labels: move.restore?.annotations[id]?.labels ?? {},
      sent: sent.get(name),
    })
}

/** Polls the leader until the job may use its repository, and returns the repository settings. */
async function acquireRepository(
  deps: BackupJobDeps,
  jobId: string,
  signal: AbortSignal,
): Promise<ClaimBackupResponse> {
  for (; ; await deps.clock.sleep(RETRY_INTERVAL_MS, signal)) {
    const answer = await callWithRetry(deps, BACKUP_NODE_RPC.claim, { jobId }, signal)
    if (answer.error !== '') throw new ShoalError('failed-precondition', 'backup-refused', answer.error)
    if (!answer.isBusy) return answer
  }
}

/** Retries an RPC until it succeeds. If the leader has ended the job, `signal` aborts the retries. */
async function callWithRetry<Req, Res>(
  { call, clock }: BackupJobDeps,
  method: RpcMethod<Req, Res>,
  request: Req,
  signal: AbortSignal,
): Promise<Res> {
  for (;;) {
    try {
      return await call(method, request, { signal })
    } catch {
      await clock.sleep(RETRY_INTERVAL_MS, signal)
    }
  }
}
