import { nodeMeetsConstraints } from '../../../../src/api/swarm/constraint.ts'
import type { Service, Task } from '../../../../src/api/generated/objects.ts'
import { isTaskDesired } from '../../../../src/api/swarm/task-state.ts'
import type { Container } from '../container.ts'
import { isExcused } from '../excuses.ts'
import type { Commit } from '../feature.ts'
import { describeTasks, nameOf } from '../services.ts'
import type { World } from '../world.ts'
import { Content, type Lineage } from './content.ts'
import { mountsOf, SLOT, volumeMounts, type TaskMount } from './mounts.ts'
import { Permits } from './permits.ts'

export const INVARIANT = 'VolumeKeepsData'

/** What the users expect under one volume name. */
interface Expected {
  /** All data that containers have had under this name. */
  readonly lineages: Set<Lineage>
  primary: Lineage | undefined
  /** By service id and slot: the data to which a replica returns. */
  readonly slots: Map<string, Lineage>
  /** By service name and slot: the data that a replica had last, also if it may get other data by now. */
  readonly lastOfSlots: Map<string, Lineage>
}

/** Knows which data each container must find, from what earlier containers wrote and what people asked for. */
export class DataModel {
  readonly permits = new Permits()
  /** The names of the volumes that have lost writes in an automatic failover. */
  readonly failedOver = new Set<string>()
  readonly #world: World
  readonly #names = new Map<string, Expected>()
  /** By task id: the volumes of which it may get one of its own, as a further replica. */
  readonly #mayHaveOwn = new Map<string, readonly string[]>()

  constructor(world: World) {
    this.#world = world
  }

  lineagesOf(name: string): readonly Lineage[] {
    return [...this.#expected(name).lineages]
  }

  onCommit({ view, changes }: Commit): void {
    for (const change of changes) {
      if (change.kind === 'task' && change.object.nodeId !== '' && (change.old?.nodeId ?? '') === '')
        this.#onAssigned(change.object)
      if (change.kind !== 'service') continue
      // A service that stops mounting a volume gives up the claims of its slots.
      const spec = view.get('service', change.object.id)?.spec?.task
      for (const [name, { slots }] of this.#names)
        for (const key of slots.keys()) {
          const [id, slot] = key.split('.')
          const isMounted = mountsOf({ spec, slot: Number(slot) }).some(mount => mount.name === name)
          if (id === change.object.id && !isMounted) slots.delete(key)
        }
    }
  }

  /** Judges the data that a container finds. @returns that data, or the first that a writer makes */
  onStart(
    container: Container,
    mount: TaskMount,
    found: Content | undefined,
    admittedAtMs: number,
  ): Content | undefined {
    const { task, host } = container
    const expected = this.#expected(mount.name)
    const wrong = this.#whyWrong(task, mount.name, found) ?? (found && this.#whyOlder(mount.name, found))
    if (wrong !== undefined)
      this.#world.violate(
        INVARIANT,
        `${container.name} starts with ${found?.title ?? 'nothing'} in ${mount.name}, ${wrong}`,
      )
    if (found === undefined && mount.isReadOnly) return undefined
    const content =
      found ?? new Content({ title: `the data that began as ${mount.name} on ${host.name}`, branch: 0, newest: 0 })
    const { lineage } = content
    if (!content.isNewest) content.takeOver()
    // After a failover to a copy from before the first write, the new data stands in for the old in every slot.
    const lost = found === undefined && task.oneOff === undefined ? expected.slots.get(slotOf(task)) : undefined
    if (lost !== undefined && !this.permits.mayReplace(lost)) {
      for (const [key, own] of expected.slots) if (own === lost) expected.slots.set(key, lineage)
      if (expected.primary === lost) expected.primary = lineage
    }
    // Which of several first replicas has the primary volume is the cluster's choice. From then on the model knows.
    if (expected.primary === undefined || this.permits.mayReplace(expected.primary)) {
      const record = this.#world.view.volumesNamed(mount.name).find(({ nodeId }) => nodeId === host.name)
      if (record !== undefined && record.isSecondary !== true) expected.primary = lineage
      else if (expected.primary === lineage) expected.primary = undefined
    }
    for (const [key, own] of expected.slots) if (this.permits.mayReplace(own)) expected.slots.delete(key)
    expected.lineages.add(lineage)
    expected.slots.set(slotOf(task), lineage)
    expected.lastOfSlots.set(replicaOf(task), lineage)
    this.permits.useUp(lineage, admittedAtMs)
    return content
  }

  /** A volume has arrived on the node of a replica that no longer runs, whose own data is then set aside. */
  displace(name: string, lineage: Lineage): void {
    const { primary, slots } = this.#expected(name)
    for (const [key, own] of slots)
      if (
        isExcused('VolumeKeepsData', {
          'sets aside the volume of a replica that was scaled away': own === lineage && own !== primary,
        })
      )
        slots.delete(key)
  }

  /** Checks that scaling has kept the replica with the primary volumes; if several replicas have one, the oldest. */
  checkPrimary(service: Service): void {
    const { view } = this.#world
    // A replica whose task has ended for good keeps its slot, and with it its data.
    const tasks = view.tasksOfService(service.id).filter(({ desiredState }) => desiredState !== 'remove')
    if (tasks.length === 0 || new Set(tasks.map(slotOf)).size !== service.spec?.replicated?.replicas) return
    const sources = volumeMounts(service.spec.task).map(({ source }) => source)
    const records = sources
      .flatMap(source => view.volumesNamed(source).filter(({ isSecondary }) => isSecondary !== true))
      .sort((a, b) => (a.meta?.createdAtMs ?? 0) - (b.meta?.createdAtMs ?? 0))
    const outranked = records.filter(({ nodeId }) => nodeId !== records[0]?.nodeId)
    for (const source of sources) {
      if (
        isExcused('VolumeKeepsData', {
          'scaling down keeps the oldest in use': view.volumesNamed(source).some(record => outranked.includes(record)),
        })
      )
        continue
      const { primary, slots } = this.#expected(source)
      if (primary === undefined || this.permits.mayReplace(primary)) continue
      const hadPrimary = [...slots].some(([key, own]) => key.startsWith(service.id) && own === primary)
      if (hadPrimary && tasks.every(task => (slots.get(slotOf(task)) ?? primary) !== primary))
        this.#world.violate(
          INVARIANT,
          `${nameOf(service)} is left without ${primary.title}. Its tasks: ${describeTasks(view, service)}`,
        )
    }
  }

  #onAssigned(task: Task): void {
    const { view } = this.#world
    const { spec } = view.get('service', task.serviceId) ?? {}
    const hasSibling = view.tasksOfService(task.serviceId).some(each => each.slot !== task.slot && isTaskDesired(each))
    if (!hasSibling && (spec?.replicated?.replicas ?? 1) <= 1) return
    const others = view.list('service').filter(({ id }) => id !== task.serviceId)
    // A replica gets no new volume under a name that is shared, but keeps the one that it has.
    const hasOwn = (name: string): boolean =>
      view.volumesNamed(name).some(({ nodeId, hasData }) => nodeId === task.nodeId && hasData)
    const shared = others.flatMap(other => volumeMounts(other.spec?.task)).map(({ source }) => source)
    const own = volumeMounts(task.spec).filter(
      ({ source, readOnly }) => !readOnly && !source.includes(SLOT) && (!shared.includes(source) || hasOwn(source)),
    )
    this.#mayHaveOwn.set(
      task.id,
      own.map(({ source }) => source),
    )
  }

  #whyWrong(task: Task, name: string, found: Content | undefined): string | undefined {
    const { lineages, primary, slots, lastOfSlots } = this.#expected(name)
    if (found !== undefined && this.permits.isChosen(found)) return undefined
    if (found !== undefined && !lineages.has(found.lineage)) return 'which is the data of another volume'
    // A one-off task gets the volume of the replica on the node that it is sent to, which may be a new one.
    if (
      isExcused('VolumeKeepsData', { 'or a one-off task, you choose the data': task.oneOff !== undefined }) &&
      (found !== undefined || task.slot > 1)
    )
      return undefined
    const own = slots.get(slotOf(task))
    // A copy may be older than the first write.
    if (found === undefined && this.#mayContinueFromCopy(name, own ?? primary)) return undefined
    if (own !== undefined && !this.permits.mayReplace(own))
      return own === found?.lineage ? undefined : `although its slot had ${own.title}`
    if (
      found !== undefined &&
      isExcused('VolumeKeepsData', { 'An additional replica may get [its own empty volume]': task.slot > 1 }) &&
      lastOfSlots.get(replicaOf(task)) === found.lineage
    )
      return undefined
    if (primary === undefined || primary === found?.lineage || this.permits.mayReplace(primary)) return undefined
    // Of the replicas' volumes with one name, a further service gets one that is in use, or that its constraints allow.
    const { view } = this.#world
    const record = view.volumesNamed(name).find(({ nodeId }) => nodeId === task.nodeId)
    const isShared = record?.users.some(({ service }) => service !== task.serviceAnnotations?.name)
    if (
      found !== undefined &&
      isExcused('VolumeKeepsData', { 'Services that name the same volume share its data': isShared })
    )
      return undefined
    const home = view.get('node', view.volumesNamed(name).find(({ isSecondary }) => isSecondary !== true)?.nodeId ?? '')
    if (
      found !== undefined &&
      home !== undefined &&
      isExcused('VolumeKeepsData', {
        'constraints can select another': !nodeMeetsConstraints(task.spec?.placement?.constraints, home),
      })
    )
      return undefined
    const mayHaveOwn = isExcused('VolumeKeepsData', {
      'An additional replica may get [its own empty volume]': this.#mayHaveOwn.get(task.id)?.includes(name),
    })
    return mayHaveOwn ? undefined : `although there is ${primary.title}`
  }

  #whyOlder(name: string, found: Content): string | undefined {
    if (found.isNewest || this.permits.isChosen(found)) return undefined
    return this.#mayContinueFromCopy(name, found.lineage) ? undefined : `whose last write is ${found.lineage.newest}`
  }

  #mayContinueFromCopy(name: string, lineage: Lineage | undefined): boolean {
    const permits = lineage === undefined ? [] : this.permits.of(lineage).filter(({ allows }) => allows === 'older')
    if (!isExcused('VolumeKeepsData', { 'Continuing from a copy loses later writes': permits.length > 0 })) return false
    this.#world.count('volume: a container continues from a copy')
    if (permits.every(({ isAutomatic }) => isAutomatic)) this.failedOver.add(name)
    return true
  }

  #expected(name: string): Expected {
    const expected = this.#names.get(name) ?? {
      lineages: new Set(),
      primary: undefined,
      slots: new Map(),
      lastOfSlots: new Map(),
    }
    this.#names.set(name, expected)
    return expected
  }
}

function replicaOf({ serviceAnnotations, slot }: Task): string {
  return `${serviceAnnotations?.name}.${slot}`
}

function slotOf({ serviceId, slot }: Task): string {
  return `${serviceId}.${slot}`
}
