import type { StoreView } from '../../../../../manager/store/object-store.ts'
import { make } from '../../../../api/codec/codec.ts'
import type { ClaimBackupResponse } from '../../../../api/generated/backups.ts'
import type { Volume } from '../../../../api/generated/objects.ts'
import type { TransferProgress } from '../../../../api/generated/volumes.ts'
import { orReason } from '../../../../api/swarm/labels/label-values.ts'
import { parseBackupSettings } from '../../../../api/swarm/volume/backup-settings.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { isSameData } from '../../../../base/same-data.ts'
import { liveTasksOf, prospectiveTasksOf } from '../../../../../manager/store/groups/volume-group.ts'
import { readRepositorySecret } from './backup-jobs.ts'

/** How long a node may take to ask for a new job's repository. */
const UNCLAIMED_MS = 10 * 60_000
/** How long a job may go without news. The node limits each phase itself, so this only catches a daemon that hangs. */
const SILENT_MS = 6 * 3_600_000

/** The leader's in-memory state of a backup or restore job. */
interface JobState {
  /** Settings that came with the request. They are never stored. */
  settings?: string
  /** The repository that the job is writing to. */
  place?: string
  progress?: TransferProgress
}

/** When a backup job was first seen or last heard of, on the monotonic clock. */
interface JobNews {
  readonly atMs: number
  readonly isClaimed: boolean
}

/**
 * Returns the volumes of a backup or restore job that is assigned to the node.
 * @throws ShoalError `no-such-transfer` (not-found)
 */
export function volumesOfJob(view: StoreView, jobId: string, nodeId: string): readonly [Volume, ...Volume[]] {
  const [first, ...others] = view
    .list('volume')
    .filter(({ backups, move, nodeId: owner }) =>
      move?.id === jobId
        ? move.restore !== undefined && move.toNodeId === nodeId
        : backups?.job?.id === jobId && owner === nodeId,
    )
  if (first === undefined) throw new ShoalError('not-found', 'no-such-transfer', `job ${jobId} is over`)
  return [first, ...others]
}

/** Gives nodes the settings for their jobs, and lets one backup at a time create or prune a repository. */
export class BackupRepositoryClaims {
  readonly #jobs = new Map<string, JobState>()
  /** Jobs whose transaction is under way, so that the store may not have them yet. */
  readonly #starting = new Set<string>()
  /** The jobs that were heard of since the last findStalled(). */
  readonly #heard = new Set<string>()
  #news: ReadonlyMap<string, JobNews> | undefined

  /** Runs `start`, which writes the job to the store, and keeps the job's repository settings in memory. */
  async withSettings<T>(jobId: string, settings: string, start: () => Promise<T>): Promise<T> {
    this.#jobs.set(jobId, { settings })
    this.#starting.add(jobId)
    try {
      return await start()
    } finally {
      this.#starting.delete(jobId)
    }
  }

  claim(view: StoreView, jobId: string, nodeId: string): ClaimBackupResponse {
    const volumes = volumesOfJob(view, jobId, nodeId)
    this.forgetEnded(view)
    this.#heard.add(jobId)
    const { move, backups } = volumes[0]
    const restore = move?.id === jobId ? move.restore : undefined
    const secret = restore?.secret ?? backups?.job?.secret ?? ''
    const state = this.#jobs.get(jobId) ?? {}
    const found = orReason(() => ({ settings: secret === '' ? state.settings : readRepositorySecret(view, secret) }))
    if (typeof found === 'string') return make('ClaimBackupResponse', { error: found })
    const { settings } = found
    if (settings === undefined)
      return make('ClaimBackupResponse', { error: 'another manager leads now, and lacks the settings; run it again' })
    if (restore !== undefined) return make('ClaimBackupResponse', { settings })

    // Allow one backup per repository at a time. Concurrent backups could both create the repository, with different
    // keys, and would wait for each other's locks.
    const { repository, place: where } = parseBackupSettings(settings)
    const isFolder = where.kind === 'folder'
    const place = `${isFolder ? nodeId : ''} ${repository.replace(/\/+$/, '')}`
    const last = backups?.job?.mayInit === true ? undefined : backups?.last
    const expectsRepository = last?.repository === repository && (!isFolder || last.nodeId === nodeId)
    // A job of the cluster's backups that neither creates nor prunes the repository needs no turn.
    const { pool, keep } = backups?.job ?? {}
    if (!(pool === 'cluster' || (pool === 'own' && keep === '' && expectsRepository))) {
      if ([...this.#jobs].some(([id, other]) => id !== jobId && other.place === place))
        return make('ClaimBackupResponse', { isBusy: true })
      this.#jobs.set(jobId, { ...state, place })
    }
    const live = liveTasksOf(view, volumes)
    const tasks = live.length > 0 ? live : prospectiveTasksOf(view, volumes)
    return make('ClaimBackupResponse', {
      settings,
      clusterId: view.list('cluster')[0]?.id ?? '',
      incarnation: view.cluster()?.incarnations.at(-1),
      services: [...new Set(tasks.flatMap(task => task.serviceAnnotations?.name ?? []))],
      images: [...new Set(tasks.flatMap(task => task.spec?.container?.image ?? []))],
      expectsRepository,
    })
  }

  recordProgress(jobId: string, progress: TransferProgress): void {
    if (!isSameData(progress, this.progressOf(jobId))) this.#heard.add(jobId)
    this.#jobs.set(jobId, { ...this.#jobs.get(jobId), progress })
  }

  /** Call it regularly. @returns why each stalled backup job is given up, by its id */
  findStalled(view: StoreView, nowMs: number): ReadonlyMap<string, string> {
    const before = this.#news
    const newsOf = (id: string): JobNews =>
      // An earlier leader may have answered the claim of a job that is there from the start.
      this.#heard.has(id) || before === undefined
        ? { atMs: nowMs, isClaimed: true }
        : (before.get(id) ?? { atMs: nowMs, isClaimed: false })
    const ids = view.list('volume').flatMap(({ backups }) => backups?.job?.id ?? [])
    this.#news = new Map(ids.map(id => [id, newsOf(id)]))
    this.#heard.clear()
    const stalled = new Map<string, string>()
    for (const [id, { atMs, isClaimed }] of this.#news)
      if (nowMs - atMs >= (isClaimed ? SILENT_MS : UNCLAIMED_MS))
        stalled.set(id, isClaimed ? 'its node has reported no progress for six hours' : 'its node did not begin it')
    return stalled
  }

  progressOf(jobId: string): TransferProgress | undefined {
    return this.#jobs.get(jobId)?.progress
  }

  forgetEnded(view: StoreView): void {
    if (this.#jobs.size === 0) return
    const running = new Set(view.list('volume').flatMap(({ backups, move }) => [backups?.job?.id, move?.id]))
    for (const id of this.#jobs.keys()) if (!running.has(id) && !this.#starting.has(id)) this.#jobs.delete(id)
  }
}
