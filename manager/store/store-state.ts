import type { Cluster, Node, Resource, Service, Task, Volume } from '../../src/api/generated/objects.ts'
import type { NetworkUse, ObjectKind, ObjectTypes, StoreView, WaitingState } from './object-store.ts'
import { SortedMap, type Edit } from './sorted-map.ts'
import { createIndexes, indexNode, indexService, indexTask, type StoreIndexes } from './store-indexes.ts'
import { nameOf, OBJECT_KINDS, type AnyObject, type KindedObject } from './store-object.ts'

type TablesOf<V> = { readonly [K in ObjectKind]: SortedMap<V> }
type Tables = TablesOf<AnyObject>
/** Ids by lower-case name + NUL + id, so that the holders of a name that is not unique are in order of id. */
type NameTables = TablesOf<string>

const NONE: readonly never[] = []

/** All objects at one version with their indexes. Immutable: the results of put() and drop() share everything else. */
export class StoreState implements StoreView {
  readonly version: number
  readonly #objects: Tables
  readonly #names: NameTables
  readonly #indexes: StoreIndexes

  private constructor(version: number, objects: Tables, names: NameTables, indexes: StoreIndexes) {
    this.version = version
    this.#objects = objects
    this.#names = names
    this.#indexes = indexes
  }

  static empty(): StoreState {
    return StoreState.of(0, [])
  }

  /** Creates a state from all objects, each once, when loading. */
  static of(version: number, objects: readonly KindedObject[]): StoreState {
    const ofKind = (kind: ObjectKind): AnyObject[] =>
      objects.filter(each => each.kind === kind).map(each => each.object)
    return new StoreState(
      version,
      tablesOf(kind => SortedMap.of(ofKind(kind).map(object => [object.id, object]))),
      tablesOf(kind =>
        SortedMap.of(
          ofKind(kind)
            .filter(object => kind !== 'task' && nameOf(kind, object) !== '')
            .map(object => [nameKey(nameOf(kind, object), object.id), object.id]),
        ),
      ),
      createIndexes(ofKind('task') as Task[], ofKind('node') as Node[], ofKind('service') as Service[]),
    )
  }

  get<K extends ObjectKind>(kind: K, id: string): ObjectTypes[K] | undefined {
    return this.#objects[kind].get(id) as ObjectTypes[K] | undefined
  }

  list<K extends ObjectKind>(kind: K): readonly ObjectTypes[K][] {
    return this.#objects[kind].values() as readonly ObjectTypes[K][]
  }

  findByName<K extends ObjectKind>(kind: K, name: string): ObjectTypes[K] | undefined {
    // Tasks have no index of names, which would be the largest and is not needed.
    if (kind === 'task')
      return this.list(kind).find(task => name !== '' && nameOf(kind, task).toLowerCase() === name.toLowerCase())
    const [id] = this.holdersOfName(kind, name, 1)
    return id === undefined ? undefined : this.get(kind, id)
  }

  /** Ids of at most `countMax` objects with this name (compared in lower case), in order of id. Not for tasks. */
  holdersOfName(kind: ObjectKind, name: string, countMax: number): readonly string[] {
    const prefix = nameKey(name, '')
    const ids: string[] = []
    for (const [key, id] of this.#names[kind].entriesFrom(prefix)) {
      if (!key.startsWith(prefix) || ids.length === countMax) break
      ids.push(id)
    }
    return ids
  }

  volumesNamed(name: string): readonly Volume[] {
    return this.holdersOfName('volume', name, Infinity)
      .flatMap(id => this.get('volume', id) ?? [])
      .filter(volume => nameOf('volume', volume) === name)
  }

  resourcesOfType(type: string): readonly Resource[] {
    const prefix = `${type}/`
    const found: Resource[] = []
    for (const [id, resource] of this.#objects.resource.entriesFrom(prefix)) {
      if (!id.startsWith(prefix)) break
      found.push(resource as Resource)
    }
    return found
  }

  tasksOfService(serviceId: string): readonly Task[] {
    return serviceId === '' ? NONE : (this.#indexes.tasksByService.get(serviceId)?.values() ?? NONE)
  }
  tasksOfNode(nodeId: string): readonly Task[] {
    return this.#indexes.tasksByNode.get(nodeId)?.values() ?? NONE
  }
  tasksWithoutService(): readonly Task[] {
    return this.#indexes.tasksByService.get('')?.values() ?? NONE
  }
  tasksOnNetwork(networkId: string): readonly Task[] {
    return this.#indexes.tasksByNetwork.get(networkId)?.values() ?? NONE
  }
  nodesOnNetwork(networkId: string): readonly Node[] {
    return this.#indexes.nodesByNetwork.get(networkId)?.values() ?? NONE
  }
  servicesOnNetwork(networkId: string): readonly Service[] {
    return this.#indexes.servicesByNetwork.get(networkId)?.values() ?? NONE
  }
  networksOfNode(nodeId: string): readonly NetworkUse[] {
    return this.#indexes.networksByNode.get(nodeId)?.values() ?? NONE
  }
  tasksOfClusterVolume(volumeId: string): readonly Task[] {
    return this.#indexes.tasksByClusterVolume.get(volumeId)?.values() ?? NONE
  }
  clusterVolumesWithTasks(): readonly string[] {
    return Array.from(this.#indexes.tasksByClusterVolume.entriesFrom(''), ([id]) => id)
  }
  servicesWithTasks(): readonly string[] {
    return Array.from(this.#indexes.tasksByService.entriesFrom(''), ([id]) => id).filter(id => id !== '')
  }
  waitingTasks(state: WaitingState): Iterable<Task> {
    return this.#indexes.tasksByWaitingState.get(state) ?? NONE
  }
  cluster(): Cluster | undefined {
    return this.list('cluster')[0]
  }

  /** Number of objects of a kind. */
  count(kind: ObjectKind): number {
    return this.#objects[kind].size
  }

  /** The same objects at another version. */
  at(version: number): StoreState {
    return new StoreState(version, this.#objects, this.#names, this.#indexes)
  }

  /**
   * Creates or replaces an object, without any checks. @param edit a series of changes, after which only the last state
   * may be read
   */
  put(kind: ObjectKind, object: AnyObject, edit: Edit = {}): StoreState {
    const table = this.#objects[kind]
    const old = table.get(object.id)
    return this.#changed(kind, table.set(object.id, object, edit), old, object, edit)
  }

  drop(kind: ObjectKind, id: string, edit: Edit = {}): StoreState {
    const table = this.#objects[kind]
    const old = table.get(id)
    return old === undefined ? this : this.#changed(kind, table.delete(id, edit), old, undefined, edit)
  }

  #changed(
    kind: ObjectKind,
    table: SortedMap<AnyObject>,
    old: AnyObject | undefined,
    object: AnyObject | undefined,
    edit: Edit,
  ): StoreState {
    const objects = withTable(this.#objects, kind, table)
    const names = kind === 'task' ? this.#names : renamed(this.#names, kind, old, object)
    let indexes = this.#indexes
    if (kind === 'task') indexes = indexTask(indexes, old as Task | undefined, object as Task | undefined, edit)
    if (kind === 'node') indexes = indexNode(indexes, old as Node | undefined, object as Node | undefined, edit)
    if (kind === 'service')
      indexes = indexService(indexes, old as Service | undefined, object as Service | undefined, edit)
    return new StoreState(this.version, objects, names, indexes)
  }
}

function tablesOf<V>(make: (kind: ObjectKind) => SortedMap<V>): TablesOf<V> {
  return Object.fromEntries(OBJECT_KINDS.map(kind => [kind, make(kind)])) as TablesOf<V>
}

/** Written out kind by kind: much faster than a spread with a computed key, and every change of the state does it. */
function withTable<V>(
  { node, service, task, network, secret, config, cluster, stack, volume, clustervolume, resource }: TablesOf<V>,
  kind: ObjectKind,
  table: SortedMap<V>,
): TablesOf<V> {
  return {
    node: kind === 'node' ? table : node,
    service: kind === 'service' ? table : service,
    task: kind === 'task' ? table : task,
    network: kind === 'network' ? table : network,
    secret: kind === 'secret' ? table : secret,
    config: kind === 'config' ? table : config,
    cluster: kind === 'cluster' ? table : cluster,
    stack: kind === 'stack' ? table : stack,
    volume: kind === 'volume' ? table : volume,
    clustervolume: kind === 'clustervolume' ? table : clustervolume,
    resource: kind === 'resource' ? table : resource,
  }
}

function nameKey(name: string, id: string): string {
  return `${name.toLowerCase()}\0${id}`
}

function renamed(
  names: NameTables,
  kind: ObjectKind,
  old: AnyObject | undefined,
  object: AnyObject | undefined,
): NameTables {
  const oldName = old === undefined ? '' : nameOf(kind, old)
  const name = object === undefined ? '' : nameOf(kind, object)
  if (oldName.toLowerCase() === name.toLowerCase()) return names
  let table = names[kind]
  if (old !== undefined && oldName !== '') table = table.delete(nameKey(oldName, old.id))
  if (object !== undefined && name !== '') table = table.set(nameKey(name, object.id), object.id)
  return withTable(names, kind, table)
}
