import type {
  BackupStatusResponse,
  CancelBackupRequest,
  ClaimBackupResponse,
  FindBackupsRequest,
  FindBackupsResponse,
  ReportBackupRequest,
  RestoreRequest,
  RestoreResponse,
  StartBackupRequest,
  StartBackupResponse,
} from '../../../../api/generated/backups.ts'
import { orReason } from '../../../../api/swarm/labels/label-values.ts'
import { withoutKeys } from '../../../../api/swarm/volume/transfer-keys.ts'
import { volumeName } from '../../../../api/swarm/volume/volume-labels.ts'
import type { RpcContext } from '../../../../base/rpc.ts'
import { TaskGroup } from '../../../../base/async/task-group.ts'
import { findObject } from '../../../../../manager/store/find-object.ts'
import { followStore } from '../../../../../manager/store/follow-store.ts'
import type { StoreView } from '../../../../../manager/store/object-store.ts'
import { hostOf } from '../../../../../manager/scheduler/found-data.ts'
import { lookUpVolume } from '../find-volume.ts'
import type { MoveContext } from '../move-volume.ts'
import { beginMove, newTransfer } from '../transfers.ts'
import type { VolumeServiceParts } from '../volume-service.ts'
import { BackupClaims, volumesOfJob } from './backup-claims.ts'
import { BackupReconciler } from './backup-reconciler.ts'
import { completeBackup, failBackup } from './backup-records.ts'
import { BackupSearches } from './backup-searches.ts'
import { chooseBackup, findTarget, restoreWarnings, volumesToRestore } from './plan-restore.ts'
import { readSecret, resolveRepository, secretOfLabel } from './repository-settings.ts'
import { cancelBackup, startBackup } from './start-backup.ts'

type Caller = Pick<RpcContext, 'identity' | 'signal'>

/** Answers nodes and users about backups, for one leadership. */
export class BackupService implements AsyncDisposable {
  readonly reconciler: BackupReconciler
  readonly searches: BackupSearches
  readonly #parts: VolumeServiceParts
  readonly #context: () => MoveContext
  readonly #group: TaskGroup
  readonly #claims = new BackupClaims()

  constructor(parts: VolumeServiceParts, context: () => MoveContext) {
    this.#parts = parts
    this.#context = context
    this.#group = new TaskGroup(parts.logger)
    this.reconciler = new BackupReconciler(context().createId)
    this.searches = new BackupSearches(parts.clock)
  }

  start(): void {
    this.#group.run('follow the backups', signal =>
      followStore(
        this.#parts,
        ({ changes }) => {
          // The commit's own view may be older than a job that has just begun.
          if (changes === 'all' || changes.some(({ kind }) => kind === 'volume'))
            this.#claims.forgetEnded(this.#parts.store.view())
        },
        signal,
      ),
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  /** Aborted when the caller or the leadership is gone. */
  signalOf(caller: Caller): AbortSignal {
    return AbortSignal.any([caller.signal, this.#group.signal])
  }

  async backUp(request: StartBackupRequest, { signal }: Caller): Promise<StartBackupResponse> {
    const context = this.#context()
    const jobId = context.createId()
    await this.#claims.withSettings(jobId, request.repository?.settings ?? '', () =>
      this.#parts.store.update(tx => startBackup(tx, jobId, request, context), signal),
    )
    return { jobId }
  }

  async cancel(request: CancelBackupRequest, { signal }: Caller): Promise<void> {
    await this.#parts.store.update(tx => cancelBackup(tx, request, this.#context()), signal)
  }

  async find(request: FindBackupsRequest, caller: Caller): Promise<FindBackupsResponse> {
    const view = this.#parts.store.view()
    const context = this.#context()
    const volume = request.name === '' ? undefined : lookUpVolume(view, request.name, request.from, context)
    const { settings } = resolveRepository(view, request.repository, volume)
    const own = view.get('node', volume?.nodeId ?? '')
    const isOwnUp = own !== undefined && own.status?.state !== 'down'
    const node = findObject(view, 'node', request.node || (isOwnUp ? own.id : nodeIdOf(caller)))
    const search = { id: context.createId(), settings, volume: request.name, backupId: '' }
    return { backups: await this.searches.ask(node, search, this.signalOf(caller)) }
  }

  /** Reads the repository first, so that a wrong passphrase or name changes nothing. */
  async restore(request: RestoreRequest, caller: Caller): Promise<RestoreResponse> {
    const { store } = this.#parts
    const first = findTarget(store.view(), request, nodeIdOf(caller), this.#context())
    const { secret, settings } = resolveRepository(store.view(), request.repository, first.volume)
    const source = request.source || request.name
    const search = { id: this.#context().createId(), settings, volume: source, backupId: request.backupId }
    const found = await this.searches.ask(first.node, search, this.signalOf(caller))
    const backup = chooseBackup(found, request, first.volume)
    const warnings = restoreWarnings(store.view(), found, backup)
    const context = this.#context()
    const plan = (view: StoreView) => {
      const target = findTarget(view, { ...request, node: first.node.id }, '', context)
      const volumes = volumesToRestore(view, request, target, backup, context)
      const replaced = volumes.filter(({ hasData }) => hasData).map(volumeName)
      return {
        volumes,
        answer: { backup, hostname: hostOf(target.node), names: volumes.map(volumeName), replaced, warnings },
      }
    }
    if (request.dryRun) return { ...plan(store.view()).answer, jobId: '' }
    const transfer = newTransfer(context, first.node.id)
    return this.#claims.withSettings(transfer.id, settings, () =>
      store.update(tx => {
        const { volumes, answer } = plan(tx)
        const names = Object.fromEntries(volumes.map((each, at) => [each.id, at === 0 ? source : volumeName(each)]))
        const move = { ...transfer, isRestore: true, restore: { secret, backupId: backup.id, names } }
        for (const volume of volumes)
          if (tx.get('volume', volume.id) === undefined) tx.create('volume', beginMove(volume, move))
          else tx.update('volume', beginMove(volume, move))
        return { ...answer, jobId: move.id }
      }, caller.signal),
    )
  }

  status(): BackupStatusResponse {
    const view = this.#parts.store.view()
    const volumes = view.list('volume').map(volume => {
      const secret = secretOfLabel(view, volume)
      const read = secret === '' ? {} : orReason(() => ({ settings: readSecret(view, secret) }))
      const progress = this.#claims.progressOf(volume.backups?.job?.id ?? '')
      return {
        volume: withoutKeys(volume),
        problem: typeof read === 'string' ? read : '',
        ...(progress && { progress }),
      }
    })
    return { volumes }
  }

  claim(jobId: string, caller: Caller): ClaimBackupResponse {
    return this.#claims.claim(this.#parts.store.view(), jobId, nodeIdOf(caller))
  }

  async report({ jobId, progress, result, error }: ReportBackupRequest, caller: Caller): Promise<void> {
    const { store, clock, logger } = this.#parts
    const nodeId = nodeIdOf(caller)
    const names = volumesOfJob(store.view(), jobId, nodeId).map(volumeName)
    if (progress !== undefined) return this.#claims.noteProgress(jobId, progress)
    const nowMs = clock.nowMs()
    await store.update(tx => {
      for (const volume of volumesOfJob(tx, jobId, nodeId).filter(({ backups }) => backups?.job?.id === jobId))
        tx.update(
          'volume',
          result ? completeBackup(volume, { ...result, jobId, nodeId }) : failBackup(volume, error, nowMs),
        )
    }, caller.signal)
    if (result === undefined) logger.warn('a backup failed', { volumes: names, reason: error })
  }
}

export function nodeIdOf({ identity }: Caller): string {
  return identity?.nodeId ?? ''
}
