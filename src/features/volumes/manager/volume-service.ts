import { followStore } from '../../../../manager/store/follow-store.ts'
import type { ObjectStore, StoreCommit, StoreView } from '../../../../manager/store/object-store.ts'
import { make } from '../../../api/codec/codec.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import type { RelayPart } from '../../../api/generated/relay.ts'
import type {
  AcquireVolumesRequest,
  AcquireVolumesResponse,
  JudgeCopyRequest,
  JudgeCopyResponse,
  ListVolumesResponse,
  MoveVolumeRequest,
  RenewLeaseRequest,
  RenewLeaseResponse,
  ReportTransferRequest,
  TransferProgress,
  UseVolumeRequest,
  WatchVolumesRequest,
  WatchVolumesResponse,
} from '../../../api/generated/volumes.ts'
import { withoutKeys } from '../../../api/swarm/volume/volume-state.ts'
import { abortable } from '../../../base/async/abort.ts'
import { createLatch, type Latch } from '../../../base/async/latch.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { Clock } from '../../../base/clock.ts'
import { createId } from '../../../base/ids.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Random } from '../../../base/random.ts'
import { splitFirst, type RpcContext } from '../../../base/rpc.ts'
import { listVolumes } from './list-volumes.ts'
import { moveVolume, type VolumeRequestContext } from './move-volume.ts'
import { volumesToKeepOnPrune, decideUnreferencedCopyFate } from './needed-data.ts'
import { NodeInventories } from './node-inventories.ts'
import { acquireVolumes, applyDiskReport, renewLeases, tasksBeside } from './node-requests.ts'
import { findTransfer, applyTransferReport } from './transfers.ts'
import { switchVolumeData } from './use-volume.ts'
import { prospectiveTasksOf, involvedNodeIds } from '../../../../manager/store/groups/volume-group.ts'
import { VolumeReconciler } from './volume-reconciler.ts'

export interface VolumeServiceDeps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/**
 * Maximum number of removed volume ids to remember. Copies of forgotten volumes are kept indefinitely, as they are
 * after a leader change.
 */
const REMOVED_IDS_MAX = 10_000

type Caller = Pick<RpcContext, 'identity' | 'signal'>

/** Serves the sticky volume RPCs of nodes and users while this manager is the leader. */
export class VolumeService implements AsyncDisposable {
  readonly inventories = new NodeInventories()
  readonly reconciler: VolumeReconciler
  readonly #deps: VolumeServiceDeps
  readonly #group: TaskGroup
  readonly #watches: VolumeAssignmentStreams
  readonly #removedIds = new Set<string>()
  readonly #leadsSinceMs: number
  readonly #tunnels = new TransferTunnels()
  /** Progress by transfer id. Kept out of the store, since it changes every second. */
  readonly #progress = new Map<string, TransferProgress>()

  constructor(deps: VolumeServiceDeps) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
    this.#leadsSinceMs = deps.clock.nowMs()
    this.#watches = new VolumeAssignmentStreams(deps.store)
    this.reconciler = new VolumeReconciler(this.context())
  }

  start(): void {
    this.#group.run('follow the volumes', signal => followStore(this.#deps, commit => this.#observe(commit), signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  /** Returns what request handlers need besides the store: an id generator, the time and the node inventories. */
  context(): VolumeRequestContext & { readonly inventories: NodeInventories } {
    const { clock, random } = this.#deps
    const { inventories } = this
    return { createId: () => createId(random), nowMs: clock.nowMs(), inventories, leadsSinceMs: this.#leadsSinceMs }
  }

  list(): ListVolumesResponse {
    return listVolumes(this.#deps.store.view(), { ...this.context(), progressOf: id => this.#progress.get(id) })
  }

  async move(request: MoveVolumeRequest, signal: AbortSignal): Promise<ListVolumesResponse> {
    const context = this.context()
    return this.#listOf(await this.#deps.store.update(tx => moveVolume(tx, request, context), signal))
  }

  async use(request: UseVolumeRequest, signal: AbortSignal): Promise<ListVolumesResponse> {
    const context = this.context()
    return this.#listOf([await this.#deps.store.update(tx => switchVolumeData(tx, request, context), signal)])
  }

  findNeeded(names: readonly string[]): readonly string[] {
    return volumesToKeepOnPrune(this.#deps.store.view(), names)
  }

  judgeCopy(request: JudgeCopyRequest, caller: Caller): JudgeCopyResponse {
    const memory = { inventories: this.inventories, removedIds: this.#removedIds }
    return { fate: decideUnreferencedCopyFate(this.#deps.store.view(), nodeIdOf(caller), request, memory) }
  }

  async *watch(requests: AsyncIterable<WatchVolumesRequest>, caller: Caller): AsyncIterable<WatchVolumesResponse> {
    const { first: request } = await splitFirst(requests)
    const nodeId = nodeIdOf(caller)
    const { store } = this.#deps
    const hasDiskState = request.removed.length + Object.keys({ ...request.held, ...request.missing }).length > 0
    const context = this.context()
    // Order matters. A node's first report unblocks scheduling, so the store is updated before the inventory. Later
    // reports update the inventory first, so that no task is sent to a volume whose record the report removes.
    if (this.inventories.hasReported(nodeId)) this.inventories.record(nodeId, request)
    if (hasDiskState || store.view().get('node', nodeId)?.hasUnknownVolumes === true)
      await store.update(tx => applyDiskReport(tx, nodeId, request, context), caller.signal)
    if (!this.inventories.hasReported(nodeId)) this.inventories.record(nodeId, request)
    yield* this.#watches.follow(nodeId, request, AbortSignal.any([caller.signal, this.#group.signal]))
  }

  async acquire(request: AcquireVolumesRequest, caller: Caller): Promise<AcquireVolumesResponse> {
    const { store } = this.#deps
    const volumes = await store.update(
      tx => acquireVolumes(tx, nodeIdOf(caller), request, this.inventories),
      caller.signal,
    )
    return { volumes, wantedTaskIds: tasksBeside(store.view(), request.taskId).map(({ id }) => id) }
  }

  async renewLease(request: RenewLeaseRequest, caller: Caller): Promise<RenewLeaseResponse> {
    return { ids: await this.#deps.store.update(tx => renewLeases(tx, nodeIdOf(caller), request), caller.signal) }
  }

  async report(request: ReportTransferRequest, caller: Caller): Promise<void> {
    const { store, clock } = this.#deps
    if (request.step !== 'progress') {
      const nowMs = clock.nowMs()
      return store.update(tx => applyTransferReport(tx, nodeIdOf(caller), request, nowMs), caller.signal)
    }
    findTransfer(store.view(), request.transferId, nodeIdOf(caller))
    if (request.progress !== undefined) this.#progress.set(request.transferId, request.progress)
  }

  async *tunnel(requests: AsyncIterable<RelayPart>, caller: Caller): AsyncIterable<RelayPart> {
    const { first, rest } = await splitFirst(requests)
    const { isSource } = findTransfer(this.#deps.store.view(), first.relayId, nodeIdOf(caller))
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
      if (kind === 'node' && action === 'remove') this.inventories.record(object.id, undefined)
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

/** Streams to each node the volumes that concern it. */
class VolumeAssignmentStreams {
  readonly #store: ObjectStore
  readonly #watchers = new Map<string, Set<() => void>>()

  constructor(store: ObjectStore) {
    this.#store = store
  }

  /** Yields the node's volumes, initially and after changes. Changes are coalesced for a slow reader. */
  async *follow(
    nodeId: string,
    request: WatchVolumesRequest,
    signal: AbortSignal,
  ): AsyncIterable<WatchVolumesResponse> {
    let changed = createLatch()
    const wake = (): void => changed.open()
    const watchers = this.#watchers.get(nodeId) ?? new Set()
    this.#watchers.set(nodeId, watchers.add(wake))
    try {
      for (;;) {
        changed = createLatch()
        yield volumeRecordsForNode(this.#store.view(), nodeId, request)
        await abortable(changed.opened, signal)
      }
    } finally {
      watchers.delete(wake)
      if (watchers.size === 0) this.#watchers.delete(nodeId)
    }
  }

  observe({ changes }: Pick<StoreCommit, 'changes'>): void {
    if (changes === 'all') return this.#wake(this.#watchers.keys())
    for (const change of changes)
      if (change.kind === 'volume') this.#wake([change.object, change.old ?? change.object].flatMap(involvedNodeIds))
  }

  #wake(nodeIds: Iterable<string>): void {
    for (const id of nodeIds) for (const wake of this.#watchers.get(id) ?? []) wake()
  }
}

function volumeRecordsForNode(view: StoreView, nodeId: string, { held }: WatchVolumesRequest): WatchVolumesResponse {
  const volumes = view.list('volume').filter(volume => volume.id in held || involvedNodeIds(volume).includes(nodeId))
  const arriving = volumes.filter(({ move }) => move?.toNodeId === nodeId)
  const arrivals = [...new Set(arriving.map(({ move }) => move?.id ?? ''))].map(id => {
    const tasks = prospectiveTasksOf(
      view,
      arriving.filter(({ move }) => move?.id === id),
    )
    return [id, { tasks: [...new Map(tasks.map(task => [task.serviceId, task])).values()] }] as const
  })
  const takesPart = ({ nodeId: owner, move, copying }: Volume): boolean =>
    [owner, move?.toNodeId, copying?.toNodeId].includes(nodeId)
  return {
    volumes: volumes.map(volume => (takesPart(volume) ? volume : withoutKeys(volume))),
    arrivals: Object.fromEntries(arrivals),
  }
}

interface TunnelEnd {
  readonly parts: AsyncIterable<RelayPart>
  readonly join: (peer: TunnelEnd) => void
  /** Opens when this end has received all that its peer sends. */
  readonly drained: Latch
}

/**
 * Relays a volume transfer between two nodes through the leader, with backpressure. The data is encrypted end to end.
 */
class TransferTunnels {
  /** Tunnel ends that are waiting for their peer, at most one per transfer and side. */
  readonly #waiting = new Map<string, TunnelEnd>()

  /** Connects one end of a tunnel. Yields an empty message once the peer has connected, then the peer's messages. */
  async *join(
    transferId: string,
    isSource: boolean,
    parts: AsyncIterable<RelayPart>,
    signal: AbortSignal,
  ): AsyncIterable<RelayPart> {
    const [ownKey, peerKey] = [`${transferId}/${isSource}`, `${transferId}/${!isSource}`]
    let join = (_: TunnelEnd): void => {}
    const joined = new Promise<TunnelEnd>(resolve => {
      join = resolve
    })
    const own: TunnelEnd = { parts, join, drained: createLatch() }
    const waiting = this.#waiting.get(peerKey)
    this.#waiting.delete(peerKey)
    if (waiting === undefined) this.#waiting.set(ownKey, own)
    else {
      waiting.join(own)
      own.join(waiting)
    }
    try {
      const peer = await abortable(joined, signal)
      yield make('RelayPart', {})
      yield* peer.parts
      yield make('RelayPart', { end: true })
      own.drained.open()
      // Wait for the peer to read everything: returning ends the RPC, which would cut off data still being sent.
      await abortable(peer.drained.opened, signal)
    } finally {
      own.drained.open()
      if (this.#waiting.get(ownKey) === own) this.#waiting.delete(ownKey)
    }
  }
}
