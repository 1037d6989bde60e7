import type { Service, Task } from '../../src/api/generated/objects.ts'
import { nodeMeetsConstraints } from '../../src/api/swarm/constraint.ts'
import { jobSizeOf, replicasOf } from '../../src/api/swarm/defaults.ts'
import { isOneOff, originOf } from '../../src/api/swarm/one-off.ts'
import { isComposeService } from '../../src/api/swarm/stack.ts'
import { isFormerCopy } from '../../src/api/swarm/volume/data-epoch.ts'
import {
  isSticky,
  plainVolumeMounts,
  stickyMounts,
  type StickyMount,
} from '../../src/api/swarm/volume/sticky-mounts.ts'
import type { StoreView } from '../store/object-store.ts'
import { NO_INVENTORIES, type VolumeInventories } from '../store/volume-inventories.ts'
import { activeSlots, areVolumesSupported, hostOfVolume, userOf } from '../store/volume-records.ts'
import { chooseData, type DataChoice, type DataFacts, type Home } from './choose-data.ts'
import type { Filter } from './filter.ts'
import { hostOf, unheardNodes, whyVolumeBlocked } from './found-data.ts'
import type { NodeLoad } from './node-load.ts'
import { oneOffFilters } from './one-off-filters.ts'
import { tiedTo, type TiedServices } from './project-volumes.ts'

/** One sticky volume of a task. */
export interface VolumeNeed extends DataChoice {
  readonly name: string
  /** The services that must share a node with this one. Set only for a volume that no node has yet. */
  readonly tied?: TiedServices | undefined
}

/**
 * The nodes that have each volume's data (its "homes"), including those chosen in this scheduling pass. A volume
 * records its users by service name and slot, so that a stack finds its data after it is removed and deployed again.
 */
export class VolumeHomes {
  readonly #view: StoreView
  readonly #inventories: VolumeInventories
  readonly #homes = new Map<string, Home[]>()
  readonly #activeSlots = new Map<string, ReadonlySet<number>>()
  /** By volume name: the ids of the services that mount it. */
  #services: ReadonlyMap<string, ReadonlySet<string>> | undefined
  readonly #tied = new Map<string, TiedServices | undefined>()
  #unheard: ReturnType<DataFacts['unheard']> | undefined
  #supportsStickyVolumes: boolean | undefined

  constructor(view: StoreView, inventories: VolumeInventories = NO_INVENTORIES) {
    this.#view = view
    this.#inventories = inventories
  }

  needsOf(task: Task): readonly VolumeNeed[] {
    const service = this.#view.get('service', originOf(task))
    if (service === undefined) return []
    return stickyMounts(service, task).flatMap(mount => {
      const { name } = mount
      const hasNoRecord = this.#view.volumesNamed(name).length === 0
      if (
        hasNoRecord &&
        (this.#inventories.hasCustomDriver(name) || !(this.#supportsStickyVolumes ??= areVolumesSupported(this.#view)))
      )
        return []
      const choice = chooseData(this.#factsOf(service, task, mount))
      if (choice.homes.length > 0) return { name, ...choice }
      if (!this.#tied.has(service.id)) this.#tied.set(service.id, tiedTo(this.#view, service))
      return { name, ...choice, tied: this.#tied.get(service.id) }
    })
  }

  /** The additional filters of a one-off task. Empty for other tasks. */
  oneOffFiltersOf(task: Task): readonly Filter[] {
    if (!isOneOff(task)) return []
    const sticky = this.needsOf(task).map(({ name }) => name)
    return oneOffFilters(this.#view, this.#inventories, task, sticky)
  }

  /** Notes that the task's slot uses its volumes on that node. */
  add(task: Task, needs: readonly VolumeNeed[], nodeId: string): void {
    for (const { name } of needs) {
      const all = this.#homesOf(name)
      const home = all.find(each => each.nodeId === nodeId)
      if (home !== undefined) home.users.push(userOf(task))
      else all.push({ ...this.#homeOn(nodeId), isSecondary: all.length > 0, users: [userOf(task)] })
    }
  }

  /** Why the home's volume cannot be used now; undefined if it can. */
  whyBlocked({ volume }: Home): string | undefined {
    return volume === undefined ? undefined : whyVolumeBlocked(this.#view, this.#inventories, volume)
  }

  /** Admits the nodes where the task finds all its data; undefined without sticky volumes. */
  filterOf(needs: readonly VolumeNeed[]): Filter | undefined {
    if (needs.length === 0) return undefined
    // If any of the task's volumes already exists, that volume decides the node.
    const isPlaced = needs.some(({ homes }) => homes.length > 0)
    const lacks = (nodeId: string): readonly string[] =>
      needs.flatMap(need => {
        // `doubt` is set while a user has to choose the data, and says how.
        if (need.doubt !== undefined) return need.doubt
        const home = (need.homes.length > 0 ? need.homes : this.#homesOf(need.name)).find(
          each => each.nodeId === nodeId,
        )
        if (home !== undefined) return this.whyBlocked(home) ?? []
        return need.homes.length > 0 ? whereIs(need) : isPlaced ? [] : (this.#whyApart(need, nodeId) ?? [])
      })
    return {
      name: 'volumes',
      isFit: ({ node }) => lacks(node.id).length === 0,
      explain: count => `data of its volumes is not available on ${count === 1 ? '1 node' : `${count} nodes`}`,
      lacks: ({ node }) => lacks(node.id).map(reason => ({ reason })),
    }
  }

  /** Why a new volume on this node would be of no use to the services that are tied to it. */
  #whyApart({ name, tied }: VolumeNeed, nodeId: string): string | undefined {
    if (tied === undefined) return undefined
    const moving = tied.volumes.find(volume => this.#homesOf(volume).some(home => home.volume?.move !== undefined))
    if (moving !== undefined) return `volume ${name} has to be on the node of volume ${moving}, which is moving`
    // Prefer the store's records to the nodes' reports: a node that a volume has just left still reports it.
    const nodesOf = (volume: string): readonly string[] =>
      this.#homesOf(volume).length > 0
        ? this.#homesOf(volume).map(home => home.nodeId)
        : this.#inventories.holdersOf(volume).filter(id => !this.#inventories.isEmpty(volume, id))
    const placed = tied.volumes.filter(volume => nodesOf(volume).length > 0)
    if (placed.some(volume => nodesOf(volume).includes(nodeId))) return undefined
    if (placed[0] !== undefined) return `volume ${name} has to be on the node of volume ${placed[0]}`
    const node = this.#view.get('node', nodeId)
    return node === undefined || tied.suits(node) ? undefined : `another service of volume ${name} excludes the node`
  }

  #factsOf(service: Service, task: Task, { name, isReadOnly }: StickyMount): DataFacts {
    const [view, inventories] = [this.#view, this.#inventories]
    const recorded = this.#homesOf(name)
    const job = service.spec?.replicatedJob
    return {
      name,
      recorded,
      user: userOf(task),
      replicas: job === undefined ? replicasOf(service.spec) : jobSizeOf(job).maxConcurrent,
      found: () =>
        inventories.holdersOf(name).flatMap(id => {
          const node = view.get('node', id)
          if (node === undefined || recorded.some(({ nodeId }) => nodeId === id)) return []
          const isReady = node.status?.state === 'ready' && node.spec?.availability === 'active'
          return { ...this.#homeOn(id), isEmpty: inventories.isEmpty(name, id), isReady }
        }),
      orphanedCopies: () =>
        inventories
          .setAsideFrom(name)
          .filter(aside => aside.expiresAtMs === 0 && isFormerCopy(aside.name))
          .map(aside => ({ ...this.#homeOn(aside.nodeId), name: aside.name })),
      unheard: () =>
        (this.#unheard ??= unheardNodes(view, inventories).map(node => ({
          hostname: hostOf(node),
          isRestored: node.hasUnknownVolumes === true,
        }))),
      isShared: () =>
        isReadOnly ||
        isComposeService(service.spec?.annotations) ||
        [...this.#servicesOf(name)].some(id => id !== service.id),
      isActive: user => this.#slotsOf(user.service).has(user.slot),
      meetsConstraints: ({ nodeId }) => {
        const node = view.get('node', nodeId)
        return node !== undefined && nodeMeetsConstraints(task.spec?.placement?.constraints ?? [], node)
      },
    }
  }

  #homeOn(nodeId: string): Home {
    return { nodeId, hostname: hostOfVolume(this.#view, { nodeId, hostname: nodeId }), users: [] }
  }

  #slotsOf(serviceName: string): ReadonlySet<number> {
    const slots = this.#activeSlots.get(serviceName) ?? activeSlots(this.#view, serviceName)
    this.#activeSlots.set(serviceName, slots)
    return slots
  }

  #servicesOf(name: string): ReadonlySet<string> {
    if (this.#services === undefined) {
      const services = new Map<string, Set<string>>()
      for (const service of this.#view.list('service'))
        for (const { source } of plainVolumeMounts(service, service.spec?.task).filter(each => isSticky(service, each)))
          services.set(source, (services.get(source) ?? new Set<string>()).add(service.id))
      this.#services = services
    }
    return this.#services.get(name) ?? new Set()
  }

  #homesOf(name: string): Home[] {
    const known = this.#homes.get(name)
    if (known !== undefined) return known
    const homes = this.#view
      .volumesNamed(name)
      .map(volume => ({ ...volume, hostname: hostOfVolume(this.#view, volume), users: [...volume.users], volume }))
    this.#homes.set(name, homes)
    return homes
  }
}

function whereIs({ name, homes }: VolumeNeed): string {
  const hosts = homes.slice(0, 3).map(({ hostname }) => hostname)
  return `data of volume ${name} is on node ${hosts.join(' or ')}`
}

/** Why a task that is bound to its data finds no node: the data is unavailable, or its node fails another filter. */
export function explainVolumes(
  homes: VolumeHomes,
  needs: readonly VolumeNeed[],
  filters: readonly Filter[],
  loads: ReadonlyMap<string, NodeLoad>,
): string {
  const doubt = needs.find(need => need.doubt !== undefined)?.doubt
  if (doubt !== undefined) return doubt
  const bound = needs.filter(need => need.homes.length > 0)
  for (const { homes: homesOfNeed } of bound) {
    const reasons = homesOfNeed.map(home => homes.whyBlocked(home))
    if (reasons[0] !== undefined && !reasons.includes(undefined)) return reasons[0]
  }
  const [first] = bound
  if (first === undefined) return ''
  const common = first.homes.find(({ nodeId }) => bound.every(need => need.homes.some(home => home.nodeId === nodeId)))
  if (common === undefined) {
    const to = first.homes[0]?.hostname
    const moves = bound
      .filter(need => !need.homes.some(({ hostname }) => hostname === to))
      .map(({ name }) => `\`shoal volume move ${name} --to ${to}\``)
    return `${bound.map(whereIs).join(', ')}; ${moves.join(' and ') || '`shoal volume move`'} brings them together`
  }
  const load = loads.get(common.nodeId)
  const lacks = load === undefined ? [] : (filters.find(filter => !filter.isFit(load))?.lacks(load) ?? [])
  return (
    `${whereIs({ ...first, homes: [common] })}, which cannot take the task: ` +
    `${lacks.map(({ reason }) => reason).join(', ')}; \`shoal volume move ${first.name}\` moves the data`
  )
}
