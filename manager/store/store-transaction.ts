import type { Cluster, Node, Resource, Service, Task, Volume } from '../../src/api/generated/objects.ts'
import type { StoreAction } from '../../src/api/generated/raft.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { AdmissionHooks } from './admission-hooks.ts'
import { assertInvariants } from './invariants.ts'
import type { NetworkUse, ObjectKind, ObjectTypes, StoreTx, WaitingState } from './object-store.ts'
import { requireOfManagers } from './outdated-managers.ts'
import { NAMED_KINDS, nameOf, toStoreObject, versionOf, withMeta, type AnyObject } from './store-object.ts'
import type { StoreState } from './store-state.ts'

/**
 * The combined effect of a transaction on one object. `baseVersion` is the version that was read; negative if that is
 * not committed yet.
 */
export interface PendingWrite {
  readonly action: 'create' | 'update' | 'remove'
  readonly kind: ObjectKind
  readonly object: AnyObject
  readonly baseVersion: number
  /** Set by an update that moves the object's creation to an earlier time. */
  readonly createdAtMs?: number
}

/** Input of a transaction. */
export interface TransactionContext {
  readonly hooks: readonly AdmissionHooks[]
  readonly pendingVersion: number
  /** The committed version for a pending one; other versions, and those still pending, are returned unchanged. */
  readonly committedVersion: (version: number) => number
  readonly resultOf: (requestId: string) => string | undefined
}

/**
 * A view that is being changed. Writes to the same object are merged. Until they are committed, written objects have
 * `pendingVersion`, which is negative and so equals no committed version: an update from the committed object is out of
 * sequence.
 */
export class StoreTransaction implements StoreTx {
  #state: StoreState
  readonly #writes = new Map<string, PendingWrite>()
  readonly #claims = new Map<string, string>()
  readonly #context: TransactionContext
  readonly #edit = {}

  constructor(state: StoreState, context: TransactionContext) {
    this.#state = state
    this.#context = context
  }

  /** The state with this transaction's writes. */
  get state(): StoreState {
    return this.#state
  }
  get hooks(): readonly AdmissionHooks[] {
    return this.#context.hooks
  }
  get writes(): ReadonlyMap<string, PendingWrite> {
    return this.#writes
  }
  get claims(): ReadonlyMap<string, string> {
    return this.#claims
  }

  get version(): number {
    return this.#state.version
  }
  get<K extends ObjectKind>(kind: K, id: string): ObjectTypes[K] | undefined {
    return this.#state.get(kind, id)
  }
  list<K extends ObjectKind>(kind: K): readonly ObjectTypes[K][] {
    return this.#state.list(kind)
  }
  findByName<K extends ObjectKind>(kind: K, name: string): ObjectTypes[K] | undefined {
    return this.#state.findByName(kind, name)
  }
  volumesNamed(name: string): readonly Volume[] {
    return this.#state.volumesNamed(name)
  }
  resourcesOfType(type: string): readonly Resource[] {
    return this.#state.resourcesOfType(type)
  }
  tasksOfService(serviceId: string): readonly Task[] {
    return this.#state.tasksOfService(serviceId)
  }
  tasksOfNode(nodeId: string): readonly Task[] {
    return this.#state.tasksOfNode(nodeId)
  }
  tasksWithoutService(): readonly Task[] {
    return this.#state.tasksWithoutService()
  }
  tasksOnNetwork(networkId: string): readonly Task[] {
    return this.#state.tasksOnNetwork(networkId)
  }
  servicesOnNetwork(networkId: string): readonly Service[] {
    return this.#state.servicesOnNetwork(networkId)
  }
  nodesOnNetwork(networkId: string): readonly Node[] {
    return this.#state.nodesOnNetwork(networkId)
  }
  networksOfNode(nodeId: string): readonly NetworkUse[] {
    return this.#state.networksOfNode(nodeId)
  }
  tasksOfClusterVolume(volumeId: string): readonly Task[] {
    return this.#state.tasksOfClusterVolume(volumeId)
  }
  clusterVolumesWithTasks(): readonly string[] {
    return this.#state.clusterVolumesWithTasks()
  }
  servicesWithTasks(): readonly string[] {
    return this.#state.servicesWithTasks()
  }
  waitingTasks(state: WaitingState): Iterable<Task> {
    return this.#state.waitingTasks(state)
  }
  cluster(): Cluster | undefined {
    return this.#state.cluster()
  }

  create<K extends ObjectKind>(kind: K, object: ObjectTypes[K]): void {
    if (object.id === '')
      throw new ShoalError('invalid-argument', 'id-missing', `a ${kind} without an id can not be stored`)
    if (this.#state.get(kind, object.id) !== undefined)
      throw new ShoalError('already-exists', 'exists', `${kind} ${object.id} already exists`)
    this.#checkName(kind, object)
    if (kind === 'resource') requireOfManagers(this, 'resources', `objects of the type ${(object as Resource).type}`)
    this.#write({ action: 'create', kind, object, baseVersion: 0 })
  }

  update<K extends ObjectKind>(kind: K, object: ObjectTypes[K]): void {
    const old = this.#existing(kind, object.id)
    if (versionOf(object) !== versionOf(old) && versionOf(object) !== this.#versionOf(old))
      throw new ShoalError('unknown', 'out-of-sequence', 'update out of sequence')
    if (nameOf(kind, object) !== nameOf(kind, old)) this.#checkName(kind, object)
    assertInvariants(kind, old, object)
    const createdAtMs = object.meta?.createdAtMs ?? 0
    const isRedated = createdAtMs > 0 && createdAtMs < (old.meta?.createdAtMs ?? 0)
    this.#write({
      action: 'update',
      kind,
      object,
      baseVersion: this.#versionOf(old),
      ...(isRedated && { createdAtMs }),
    })
  }

  remove(kind: ObjectKind, id: string): void {
    const old = this.#existing(kind, id)
    this.#write({ action: 'remove', kind, object: old, baseVersion: this.#versionOf(old) })
  }

  claim(requestId: string, result: string): string | undefined {
    if (requestId === '') return undefined
    const before = this.#claims.get(requestId) ?? this.#context.resultOf(requestId)
    if (before === undefined) this.#claims.set(requestId, result)
    return before
  }

  #versionOf(object: AnyObject): number {
    return this.#context.committedVersion(versionOf(object))
  }

  #existing<K extends ObjectKind>(kind: K, id: string): ObjectTypes[K] {
    const old = this.#state.get(kind, id)
    if (old === undefined) throw new ShoalError('not-found', 'no-such-object', `${kind} ${id} not found`)
    return old
  }

  #checkName(kind: ObjectKind, object: AnyObject): void {
    const name = nameOf(kind, object)
    if (name === '' || !NAMED_KINDS.has(kind)) return
    const holder = this.#state.findByName(kind, name)
    if (holder !== undefined && holder.id !== object.id) {
      throw new ShoalError(
        'already-exists',
        'name-conflict',
        `name conflicts with an existing object: ${kind} ${name} already exists`,
      )
    }
  }

  #write(write: PendingWrite): void {
    const { kind, object } = write
    foldWrite(this.#writes, write)
    if (write.action === 'remove') this.#state = this.#state.drop(kind, object.id, this.#edit)
    else
      this.#state = this.#state.put(
        kind,
        withMeta(object, { createdAtMs: 0, updatedAtMs: 0, ...object.meta, version: this.#context.pendingVersion }),
        this.#edit,
      )
  }
}

/** Merges a write into the previous ones, so that one write per object remains. */
export function foldWrite(writes: Map<string, PendingWrite>, write: PendingWrite): void {
  const key = `${write.kind}/${write.object.id}`
  const before = writes.get(key)
  const folded = before === undefined ? write : foldTwo(before, write)
  if (folded === undefined) writes.delete(key)
  else writes.set(key, folded)
}

function foldTwo(before: PendingWrite, write: PendingWrite): PendingWrite | undefined {
  const { baseVersion } = before
  if (before.action === 'create')
    return write.action === 'remove' ? undefined : { ...write, action: 'create', baseVersion }
  return { ...before, ...write, action: write.action === 'create' ? 'update' : write.action, baseVersion }
}

/**
 * The write as stored in a log entry: object.meta.version is the version that it is based on; a removal names only the
 * object.
 */
export function actionOf({ action, kind, object, baseVersion, createdAtMs = 0 }: PendingWrite): StoreAction {
  const presumed = baseVersion < 0
  const meta = { createdAtMs, updatedAtMs: 0, version: presumed ? 0 : baseVersion }
  // A removal needs only kind, id and version; the other fields of a message are optional on the wire.
  const body = action === 'remove' ? ({ id: object.id, meta } as AnyObject) : withMeta(object, meta)
  return { kind: action, object: toStoreObject(kind, body), ...(presumed ? { presumed } : {}) }
}
