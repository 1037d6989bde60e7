import { hostOf } from '../../../../../manager/scheduler/found-data.ts'
import { findObject } from '../../../../../manager/store/find-object.ts'
import { followStore } from '../../../../../manager/store/follow-store.ts'
import type { StoreView } from '../../../../../manager/store/object-store.ts'
import { isNodeAway } from '../../../../../manager/store/volume-records.ts'
import type {
  AnswerSearchRequest,
  BackupSearch,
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
import type { Node } from '../../../../api/generated/objects.ts'
import { supports, versionNeeded } from '../../../../api/swarm/capability.ts'
import { orReason } from '../../../../api/swarm/labels/label-values.ts'
import { withoutKeys } from '../../../../api/swarm/volume/volume-state.ts'
import { volumeName } from '../../../../api/swarm/volume/volume-labels.ts'
import { abortable } from '../../../../base/async/abort.ts'
import { createLatch } from '../../../../base/async/latch.ts'
import { TaskGroup } from '../../../../base/async/task-group.ts'
import type { Clock } from '../../../../base/clock.ts'
import type { ErrorCode } from '../../../../base/error-code.ts'
import { ERROR_KINDS, ShoalError } from '../../../../base/errors.ts'
import type { RpcContext } from '../../../../base/rpc.ts'
import { giveUpNode } from '../failover.ts'
import { lookUpVolume } from '../find-volume.ts'
import type { VolumeRequestContext } from '../move-volume.ts'
import { beginMove, newTransfer } from '../transfers.ts'
import type { VolumeServiceDeps } from '../volume-service.ts'
import { BackupRepositoryClaims, volumesOfJob } from './backup-claims.ts'
import {
  cancelBackup,
  completeBackup,
  failBackup,
  readRepositorySecret,
  resolveRepository,
  repositorySecretNameOf,
  startBackup,
} from './backup-jobs.ts'
import { BackupReconciler } from './backup-reconciler.ts'
import { NewVolumeCheck } from './new-volume-check.ts'
import {
  chooseBackup,
  chooseRestoreTarget,
  restoreWarnings,
  takenAlongWarning,
  volumesTakenAlong,
  volumesToRestore,
} from './plan-restore.ts'

const STALL_CHECK_MS = 60_000

type Caller = Pick<RpcContext, 'identity' | 'signal'>

/** Serves the backup RPCs of nodes and users while this manager is the leader. */
export class BackupService implements AsyncDisposable {
  readonly reconciler: BackupReconciler
  readonly searches: BackupSearches
  readonly #deps: VolumeServiceDeps
  readonly #context: () => VolumeRequestContext
  readonly #group: TaskGroup
  readonly #claims = new BackupRepositoryClaims()
  readonly newVolumes: NewVolumeCheck

  constructor(deps: VolumeServiceDeps, context: () => VolumeRequestContext) {
    this.#deps = deps
    this.#context = context
    this.#group = new TaskGroup(deps.logger)
    this.reconciler = new BackupReconciler(context().createId)
    this.searches = new BackupSearches(deps.clock)
    this.newVolumes = new NewVolumeCheck(
      deps,
      this.#group,
      async (...args) => (await this.searches.search(...args)).backups,
    )
  }

  start(): void {
    this.#group.run('follow the backups', signal =>
      followStore(
        this.#deps,
        ({ changes }) => {
          // Use the latest store view: the commit's view may not contain a job that has just started.
          if (changes === 'all' || changes.some(({ kind }) => kind === 'volume'))
            this.#claims.forgetEnded(this.#deps.store.view())
        },
        signal,
      ),
    )
    this.#group.run('end stalled backups', async signal => {
      for (; ; await this.#deps.clock.sleep(STALL_CHECK_MS, signal))
        await this.#endStalled(signal).catch((err: unknown) => {
          signal.throwIfAborted()
          this.#deps.logger.info('a stalled backup is ended later', { err })
        })
    })
  }

  async #endStalled(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#deps
    const stalled = this.#claims.findStalled(store.view(), clock.monotonicMs())
    if (stalled.size === 0) return
    const nowMs = clock.nowMs()
    await store.update(tx => {
      for (const volume of tx.list('volume')) {
        const message = stalled.get(volume.backups?.job?.id ?? '')
        if (message !== undefined) tx.update('volume', failBackup(volume, { message }, nowMs))
      }
    }, signal)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  /** Returns a signal that aborts when the caller disconnects or this manager loses leadership. */
  signalOf(caller: Caller): AbortSignal {
    return AbortSignal.any([caller.signal, this.#group.signal])
  }

  async backUp(request: StartBackupRequest, { signal }: Caller): Promise<StartBackupResponse> {
    const context = this.#context()
    const jobId = context.createId()
    await this.#claims.withSettings(jobId, request.repository?.settings ?? '', () =>
      this.#deps.store.update(tx => startBackup(tx, jobId, request, context), signal),
    )
    return { jobId }
  }

  async cancel(request: CancelBackupRequest, { signal }: Caller): Promise<void> {
    await this.#deps.store.update(tx => cancelBackup(tx, request, this.#context()), signal)
  }

  async find(request: FindBackupsRequest, caller: Caller): Promise<FindBackupsResponse> {
    const view = this.#deps.store.view()
    const context = this.#context()
    const volume = request.name === '' ? undefined : lookUpVolume(view, request.name, request.from, context)
    const { settings } = resolveRepository(view, request.repository, volume)
    const owner = view.get('node', volume?.nodeId ?? '')
    const isOwnerUp = owner !== undefined && !isNodeAway(owner)
    const node = findObject(view, 'node', request.node || (isOwnerUp ? owner.id : nodeIdOf(caller)))
    const search = { id: context.createId(), settings, volume: request.name, backupId: '' }
    return this.searches.search(node, search, this.signalOf(caller))
  }

  /** Starts a restore. Reads the repository first, so that a wrong passphrase or name changes nothing. */
  async restore(request: RestoreRequest, caller: Caller): Promise<RestoreResponse> {
    const { store } = this.#deps
    const first = chooseRestoreTarget(store.view(), request, nodeIdOf(caller), this.#context())
    const { secret, settings } = resolveRepository(store.view(), request.repository, first.volume)
    const source = request.source || request.name
    const search = { id: this.#context().createId(), settings, volume: source, backupId: request.backupId }
    const found = await this.searches.search(first.node, search, this.signalOf(caller))
    const backup = chooseBackup(store.view(), found.backups, request, first.volume)
    const warnings = [
      ...found.warnings.map(warning => `a newer backup may exist, since ${warning}`),
      ...restoreWarnings(store.view(), found.backups, backup),
    ]
    const context = this.#context()
    const plan = (view: StoreView) => {
      const target = chooseRestoreTarget(view, { ...request, node: first.node.id }, '', context)
      const volumes = volumesToRestore(view, request, target, backup, context)
      const others = volumesTakenAlong(view, request, target, volumes)
      const replaced = [...volumes, ...others].filter(({ hasData }) => hasData).map(volumeName)
      return {
        volumes,
        others,
        answer: {
          backup,
          hostname: hostOf(target.node),
          names: volumes.map(volumeName),
          replaced,
          warnings: [...warnings, ...others.map(takenAlongWarning)],
        },
      }
    }
    if (request.dryRun) return { ...plan(store.view()).answer, jobId: '' }
    const transfer = newTransfer(context, first.node.id)
    return this.#claims.withSettings(transfer.id, settings, () =>
      store.update(tx => {
        const { volumes, others, answer } = plan(tx)
        if (request.force) giveUpNode(tx, first.volume?.nodeId ?? '', context.nowMs)
        const names = Object.fromEntries(volumes.map((each, at) => [each.id, at === 0 ? source : volumeName(each)]))
        const move = {
          ...transfer,
          isRestore: true,
          restore: { secret, backupId: backup.id, names, hostnames: backup.hostnames, annotations: {} },
        }
        for (const volume of [...volumes, ...others])
          if (tx.get('volume', volume.id) === undefined) tx.create('volume', beginMove(volume, move))
          else tx.update('volume', beginMove(volume, move))
        return { ...answer, jobId: move.id }
      }, caller.signal),
    )
  }

  status(): BackupStatusResponse {
    const view = this.#deps.store.view()
    const volumes = view.list('volume').map(volume => {
      const secret = repositorySecretNameOf(view, volume)
      const read = secret === '' ? {} : orReason(() => ({ settings: readRepositorySecret(view, secret) }))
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
    return this.#claims.claim(this.#deps.store.view(), jobId, nodeIdOf(caller))
  }

  async report({ jobId, progress, result, error }: ReportBackupRequest, caller: Caller): Promise<void> {
    const { store, clock, logger } = this.#deps
    const nodeId = nodeIdOf(caller)
    const names = volumesOfJob(store.view(), jobId, nodeId).map(volumeName)
    if (progress !== undefined) return this.#claims.recordProgress(jobId, progress)
    const nowMs = clock.nowMs()
    await store.update(tx => {
      for (const volume of volumesOfJob(tx, jobId, nodeId).filter(({ backups }) => backups?.job?.id === jobId))
        tx.update(
          'volume',
          result ? completeBackup(volume, { ...result, jobId, nodeId }) : failBackup(volume, { message: error }, nowMs),
        )
    }, caller.signal)
    if (result === undefined) logger.warn('a backup failed', { volumes: names, reason: error })
    else if (result.warning !== '') logger.warn('a backup has a warning', { volumes: names, reason: result.warning })
  }
}

export function nodeIdOf({ identity }: Caller): string {
  return identity?.nodeId ?? ''
}

const PENDING_SEARCHES_MAX = 16
/** How long the leader waits for a node's listing. Longer than the node's timeout for an unresponsive repository. */
const SEARCH_TIMEOUT_MS = 150_000

interface PendingSearch {
  readonly nodeId: string
  readonly search: BackupSearch
  readonly settle: (answer: AnswerSearchRequest) => void
}

/**
 * Forwards requests to list a backup repository to a node, since the folder, the network route or restic itself may
 * exist only on that node.
 */
class BackupSearches {
  readonly #clock: Clock
  readonly #pending = new Map<string, PendingSearch>()
  readonly #watchers = new Set<{ readonly nodeId: string; wake: () => void }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Asks the node to list the repository, and waits for the result.
   * @throws the node's error, or ShoalError `backup-refused`
   */
  async search(node: Node, search: BackupSearch, signal: AbortSignal): Promise<FindBackupsResponse> {
    const refused = (why: string): ShoalError =>
      new ShoalError('failed-precondition', 'backup-refused', `node ${hostOf(node)} cannot read the repository: ${why}`)
    if (isNodeAway(node)) throw refused('it is down; name another one with --node')
    if (!supports(node, 'sticky-volumes')) throw refused(`it needs ${versionNeeded('sticky-volumes')} for backups`)
    if (this.#pending.size >= PENDING_SEARCHES_MAX) throw refused('too many listings are under way; try again')
    let settle = (_: AnswerSearchRequest | undefined): void => {}
    const settled = new Promise<AnswerSearchRequest | undefined>(resolve => {
      settle = resolve
    })
    const timer = this.#clock.after(SEARCH_TIMEOUT_MS, () => settle(undefined))
    this.#pending.set(search.id, { nodeId: node.id, search, settle })
    for (const watcher of this.#watchers) if (watcher.nodeId === node.id) watcher.wake()
    try {
      const answer = await abortable(settled, signal)
      if (answer === undefined) throw refused(`no answer within ${SEARCH_TIMEOUT_MS / 1000} s`)
      const { error, backups, warnings } = answer
      // An empty answer would say that there is no backup.
      if (backups.length === 0 && warnings.length > 0) throw refused(warnings.join('; '))
      if (error === undefined) return { backups, warnings }
      const kind = ERROR_KINDS.find(each => each === error.kind) ?? 'unknown'
      throw new ShoalError(kind, error.code as ErrorCode, `${error.message} (on node ${hostOf(node)})`)
    } finally {
      timer.cancel()
      this.#pending.delete(search.id)
    }
  }

  /** Yields each search for the node once. */
  async *watch(nodeId: string, signal: AbortSignal): AsyncIterable<BackupSearch> {
    const watcher = { nodeId, wake: (): void => {} }
    const sent = new WeakSet<PendingSearch>()
    this.#watchers.add(watcher)
    try {
      for (;;) {
        const changed = createLatch()
        watcher.wake = changed.open
        for (const pending of this.#pending.values()) {
          if (pending.nodeId !== nodeId || sent.has(pending)) continue
          sent.add(pending)
          yield pending.search
        }
        await abortable(changed.opened, signal)
      }
    } finally {
      this.#watchers.delete(watcher)
    }
  }

  answer(nodeId: string, answer: AnswerSearchRequest): void {
    const pending = this.#pending.get(answer.id)
    if (pending?.nodeId === nodeId) pending.settle(answer)
  }
}
