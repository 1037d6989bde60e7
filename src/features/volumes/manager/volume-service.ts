import { make } from '../../../api/codec/codec.ts'
import type { RelayPart } from '../../../api/generated/relay.ts'
import { isTaskDesired, isTaskLive } from '../../../api/swarm/task-state.ts'
import type {
  AcquireVolumesRequest,
  AcquireVolumesResponse,
  JudgeCopyRequest,
  JudgeCopyResponse,
  ListVolumesResponse,
  MoveVolumeRequest,
  WatchVolumesRequest,
  WatchVolumesResponse,
  RenewLeaseRequest,
  RenewLeaseResponse,
  ReportTransferRequest,
  TransferProgress,
  UseVolumeRequest,
} from '../../../api/generated/volumes.ts'
import type { Clock } from '../../../base/clock.ts'
import { createId } from '../../../base/ids.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Random } from '../../../base/random.ts'
import { splitFirst, type RpcContext } from '../../../base/rpc.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { followStore } from '../../../../manager/store/follow-store.ts'
import type { ObjectStore, StoreCommit } from '../../../../manager/store/object-store.ts'
import { listVolumes } from './list-volumes.ts'
import { moveVolume, type MoveContext } from './move-volume.ts'
import { findNeeded, judgeCopy } from './needed-data.ts'
import { NodeInventories } from './node-inventories.ts'
import { NodeWatches } from './node-watches.ts'
import { acquireVolumes, noteFindings, renewLeases } from './node-requests.ts'
import { findTransfer, reportTransfer } from './report-transfer.ts'
import { TransferTunnels } from './transfer-tunnels.ts'
import { useVolume } from './use-volume.ts'
import { VolumeReconciler } from './volume-reconciler.ts'

export interface VolumeServiceParts {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** Of older removals the copies are kept for good, as after a change of the leader. */
const REMOVED_IDS_MAX = 10_000

type Caller = Pick<RpcContext, 'identity' | 'signal'>

/** Answers nodes and users about sticky volumes, for one leadership. */
export class VolumeService implements AsyncDisposable {
  readonly inventories = new NodeInventories()
  readonly reconciler: VolumeReconciler
  readonly #parts: VolumeServiceParts
  readonly #group: TaskGroup
  readonly #watches: NodeWatches
  readonly #removedIds = new Set<string>()
  readonly #leadsSinceMs: number
  readonly #tunnels = new TransferTunnels()
  /** By transfer id. Not stored, since it changes every second. */
  readonly #progress = new Map<string, TransferProgress>()

  constructor(parts: VolumeServiceParts) {
    this.#parts = parts
    this.#group = new TaskGroup(parts.logger)
    this.#leadsSinceMs = parts.clock.nowMs()
    this.#watches = new NodeWatches(parts.store)
    this.reconciler = new VolumeReconciler(this.context())
  }

  start(): void {
    this.#group.run('follow the volumes', signal => followStore(this.#parts, commit => this.#observe(commit), signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  /** What a change that a user asks for needs besides the store. */
  context(): MoveContext & { readonly inventories: NodeInventories } {
    const { clock, random } = this.#parts
    const { inventories } = this
    return { createId: () => createId(random), nowMs: clock.nowMs(), inventories, leadsSinceMs: this.#leadsSinceMs }
  }

  list(): ListVolumesResponse {
    return listVolumes(this.#parts.store.view(), { ...this.context(), progressOf: id => this.#progress.get(id) })
  }

  async move(request: MoveVolumeRequest, signal: AbortSignal): Promise<ListVolumesResponse> {
    const context = this.context()
    return this.#listOf(await this.#parts.store.update(tx => moveVolume(tx, request, context), signal))
  }

  async use(request: UseVolumeRequest, signal: AbortSignal): Promise<ListVolumesResponse> {
    const context = this.context()
    return this.#listOf([await this.#parts.store.update(tx => useVolume(tx, request, context), signal)])
  }

  findNeeded(names: readonly string[]): readonly string[] {
    return findNeeded(this.#parts.store.view(), names)
  }

  judgeCopy(request: JudgeCopyRequest, caller: Caller): JudgeCopyResponse {
    const memory = { inventories: this.inventories, removedIds: this.#removedIds }
    return { fate: judgeCopy(this.#parts.store.view(), nodeIdOf(caller), request, memory) }
  }

  async *watch(requests: AsyncIterable<WatchVolumesRequest>, caller: Caller): AsyncIterable<WatchVolumesResponse> {
    const { first: request } = await splitFirst(requests)
    const nodeId = nodeIdOf(caller)
    const { store, clock } = this.#parts
    const hasFindings = request.removed.length + Object.keys({ ...request.held, ...request.missing }).length > 0
    const nowMs = clock.nowMs()
    // A first report ends the wait for the node, so the records must agree with it by then. A later one comes first,
    // so that no task is sent to a volume whose record it removes.
    if (this.inventories.hasReported(nodeId)) this.inventories.note(nodeId, request)
    if (hasFindings || store.view().get('node', nodeId)?.hasUnknownVolumes === true)
      await store.update(tx => noteFindings(tx, nodeId, request, nowMs), caller.signal)
    if (!this.inventories.hasReported(nodeId)) this.inventories.note(nodeId, request)
    yield* this.#watches.follow(nodeId, request, AbortSignal.any([caller.signal, this.#group.signal]))
  }

  async acquire(request: AcquireVolumesRequest, caller: Caller): Promise<AcquireVolumesResponse> {
    const { store } = this.#parts
    const volumes = await store.update(
      tx => acquireVolumes(tx, nodeIdOf(caller), request, this.inventories),
      caller.signal,
    )
    const wanted = store
      .view()
      .tasksOfNode(nodeIdOf(caller))
      .filter(task => isTaskDesired(task) && isTaskLive(task))
    return { volumes, wantedTaskIds: wanted.map(({ id }) => id) }
  }

  async renewLease(request: RenewLeaseRequest, caller: Caller): Promise<RenewLeaseResponse> {
    return { ids: await this.#parts.store.update(tx => renewLeases(tx, nodeIdOf(caller), request), caller.signal) }
  }

  async report(request: ReportTransferRequest, caller: Caller): Promise<void> {
    const { store, clock } = this.#parts
    if (request.step !== 'progress') {
      const nowMs = clock.nowMs()
      return store.update(tx => reportTransfer(tx, nodeIdOf(caller), request, nowMs), caller.signal)
    }
    findTransfer(store.view(), request.transferId, nodeIdOf(caller))
    if (request.progress !== undefined) this.#progress.set(request.transferId, request.progress)
  }

  async *tunnel(requests: AsyncIterable<RelayPart>, caller: Caller): AsyncIterable<RelayPart> {
    const { first, rest } = await splitFirst(requests)
    const { isSource } = findTransfer(this.#parts.store.view(), first.relayId, nodeIdOf(caller))
    yield* this.#tunnels.join(first.relayId, isSource, rest, AbortSignal.any([caller.signal, this.#group.signal]))
  }

  #listOf(ids: readonly string[]): ListVolumesResponse {
    const { volumes, hostnames } = this.list()
    return make('ListVolumesResponse', {
      volumes: volumes.filter(({ volume }) => ids.includes(volume?.id ?? '')),
      hostnames,
    })
  }

  #observe(commit: StoreCommit): void {
    this.#watches.observe(commit)
    if (commit.changes === 'all') return this.#progress.clear()
    for (const { kind, action, object, old } of commit.changes) {
      if (kind === 'node' && action === 'remove') this.inventories.note(object.id, undefined)
      if (kind !== 'volume') continue
      if (action === 'remove') this.#removedIds.add(object.id)
      if (this.#removedIds.size > REMOVED_IDS_MAX) this.#removedIds.clear()
      const before = (old?.move ?? old?.copying)?.id
      if (before !== undefined && before !== (object.move ?? object.copying)?.id) this.#progress.delete(before)
    }
  }
}

function nodeIdOf({ identity }: Caller): string {
  return identity?.nodeId ?? ''
}
