import type { Cluster, Resource, Task, Volume } from '../../src/api/generated/objects.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import type { ObjectKind, ObjectTypes, StoreView, TaskTrait, WaitingState } from './object-store.ts'
import { SortedMap, type Edit } from './sorted-map.ts'
import { nameOf, OBJECT_KINDS, type AnyObject, type KindedObject } from './store-object.ts'

type TablesOf<V> = { readonly [K in ObjectKind]: SortedMap<V> }
type Tables = TablesOf<AnyObject>
/** Ids by lower-case name + NUL + id, so that the holders of a name that is not unique are in order of id. */
type NameTables = TablesOf<string>
type TaskGroups = SortedMap<SortedMap<Task>>

/** Each gives a task's group among the marked ones or '', and its key there. */
const MARKS: readonly {
  readonly groupOf: (task: Task) => WaitingState | TaskTrait | ''
  readonly placeOf: (task: Task) => string
}[] = [
  { groupOf: waitingFor, placeOf: besideItsKin },
  { groupOf: task => (task.networks.length > 0 ? 'networks' : ''), placeOf: idOf },
  { groupOf: task => (task.serviceId === '' ? 'no-service' : ''), placeOf: idOf },
]

/** All objects at one version with their indexes. Immutable: the results of put() and drop() share everything else. */
export class StoreState implements StoreView {
  readonly version: number
  readonly #objects: Tables
  readonly #names: NameTables
  readonly #byService: TaskGroups
  readonly #byNode: TaskGroups
  /** Tasks by WaitingState and by TaskTrait. */
  readonly #marked: TaskGroups

  private constructor(
    version: number,
    objects: Tables,
    names: NameTables,
    byService: TaskGroups,
    byNode: TaskGroups,
    marked: TaskGroups,
  ) {
    this.version = version
    this.#objects = objects
    this.#names = names
    this.#byService = byService
    this.#byNode = byNode
    this.#marked = marked
  }

  static empty(): StoreState {
    return new StoreState(
      0,
      tablesOf(() => SortedMap.empty()),
      tablesOf(() => SortedMap.empty()),
      SortedMap.empty(),
      SortedMap.empty(),
      SortedMap.empty(),
    )
  }

  /** Creates a state from all objects, each once, when loading. */
  static of(version: number, objects: readonly KindedObject[]): StoreState {
    const ofKind = (kind: ObjectKind): AnyObject[] =>
      objects.filter(each => each.kind === kind).map(each => each.object)
    const tasks = ofKind('task') as Task[]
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
      grouped(tasks, task => task.serviceId),
      grouped(tasks, task => task.nodeId),
      SortedMap.of(MARKS.flatMap(({ groupOf, placeOf }) => [...grouped(tasks, groupOf, placeOf).entriesFrom('')])),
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
    return this.#byService.get(serviceId)?.values() ?? []
  }
  tasksOfNode(nodeId: string): readonly Task[] {
    return this.#byNode.get(nodeId)?.values() ?? []
  }
  tasksWith(trait: TaskTrait): readonly Task[] {
    return this.#marked.get(trait)?.values() ?? []
  }
  servicesWithTasks(): readonly string[] {
    return Array.from(this.#byService.entriesFrom(''), ([id]) => id)
  }
  waitingTasks(state: WaitingState): Iterable<Task> {
    return this.#marked.get(state) ?? []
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
    return new StoreState(version, this.#objects, this.#names, this.#byService, this.#byNode, this.#marked)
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
    if (kind !== 'task')
      return new StoreState(this.version, objects, names, this.#byService, this.#byNode, this.#marked)
    const [before, task] = [old as Task | undefined, object as Task | undefined]
    let marked = this.#marked
    for (const { groupOf, placeOf } of MARKS)
      marked = moved(marked, before && groupOf(before), before, task && groupOf(task), task, edit, placeOf)
    return new StoreState(
      this.version,
      objects,
      names,
      moved(this.#byService, before?.serviceId, before, task?.serviceId, task, edit),
      moved(this.#byNode, before?.nodeId, before, task?.nodeId, task, edit),
      marked,
    )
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

function grouped(
  tasks: readonly Task[],
  keyOf: (task: Task) => string,
  placeOf: (task: Task) => string = idOf,
): TaskGroups {
  const groups = new Map<string, (readonly [string, Task])[]>()
  for (const task of tasks) {
    const key = keyOf(task)
    if (key === '') continue
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [[placeOf(task), task]])
    else group.push([placeOf(task), task])
  }
  return SortedMap.of([...groups].map(([key, group]) => [key, SortedMap.of(group)]))
}

function waitingFor(task: Task): WaitingState | '' {
  const state = stateOf(task)
  return state === 'new' || state === 'pending' ? state : ''
}

function idOf({ id }: Task): string {
  return id
}

/** Key that sorts waiting tasks by service: callers that take a part of them get whole services. */
function besideItsKin({ id, serviceId }: Task): string {
  return `${serviceId}/${id}`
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

/** Moves a task from its old group to its new one. Groups named '' are not kept, nor are empty ones. */
function moved(
  groups: TaskGroups,
  oldKey: string | undefined,
  old: Task | undefined,
  key: string | undefined,
  task: Task | undefined,
  edit: Edit,
  placeOf: (task: Task) => string = idOf,
): TaskGroups {
  let next = groups
  if (old !== undefined && oldKey !== undefined && oldKey !== '' && oldKey !== key) {
    const group = (next.get(oldKey) ?? SortedMap.empty<Task>()).delete(placeOf(old), edit)
    next = group.size === 0 ? next.delete(oldKey, edit) : next.set(oldKey, group, edit)
  }
  if (task === undefined || key === undefined || key === '') return next
  return next.set(key, (next.get(key) ?? SortedMap.empty<Task>()).set(placeOf(task), task, edit), edit)
}
