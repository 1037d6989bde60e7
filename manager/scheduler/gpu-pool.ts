import type { Task } from '../../src/api/generated/objects.ts'
import type { GenericResource } from '../../src/api/generated/specs.ts'
import { gpuDemandOf, isGpu, isGpuKind, isNameOfGpu, type GpuDemand } from '../../src/api/swarm/host/gpus.ts'
import type { Lack } from './missing-resources.ts'

interface Card {
  readonly resource: GenericResource
  exclusiveTasks: number
  sharingTasks: number
}

/** The GPUs of a node. A card has one task, or any number of tasks that all ask to share it. */
export class GpuPool {
  readonly #cards: readonly Card[]

  constructor(offered: readonly GenericResource[]) {
    this.#cards = offered.filter(isGpu).map(resource => ({ resource, exclusiveTasks: 0, sharingTasks: 0 }))
  }

  get isEmpty(): boolean {
    return this.#cards.length === 0
  }

  /** Counts a task as a user of its cards, or with -1 undoes that. */
  count(task: Task, times: 1 | -1): void {
    const demand = this.isEmpty ? undefined : gpuDemandOf(task.spec)
    if (demand === undefined) return
    const names = task.genericResources.flatMap(({ kind, named }) => (isGpuKind(kind) ? (named ?? []) : []))
    const assigned = this.#named([...names, ...demand.ids])
    // A task that version 0.2.0 has placed has no assignment, and uses the first cards.
    for (const card of assigned.length > 0 || task.genericResources.some(isGpu)
      ? assigned
      : this.#cards.slice(0, demand.count))
      card[demand.isShared ? 'sharingTasks' : 'exclusiveTasks'] += times
  }

  /** Why the demand cannot be met; empty if it can. */
  lacks(demand: GpuDemand): readonly Lack[] {
    if (this.isEmpty) return [{ reason: 'no GPU in its CDI files' }]
    const unknown = demand.ids.filter(id => this.#named([id]).length === 0)
    if (unknown.length > 0) return unknown.map(id => ({ reason: `no GPU ${id}` }))
    const available = this.#available(demand)
    const taken = demand.ids.filter(id => !this.#named([id]).every(card => available.includes(card)))
    if (taken.length > 0) return taken.map(id => ({ reason: `GPU ${id} in use` }))
    const [wanted, free] = [demand.count === Infinity ? this.#cards.length : demand.count, available.length]
    return wanted > free ? [{ reason: `GPUs: ${wanted} wanted, ${free} free`, wanted, free }] : []
  }

  /** Chooses the cards for a demand that can be met: first the requested ids, then the least used cards. */
  choose(demand: GpuDemand): readonly GenericResource[] {
    const named = this.#named(demand.ids)
    const leastUsed = this.#available(demand).toSorted((a, b) => a.sharingTasks - b.sharingTasks)
    return [...new Set([...named, ...leastUsed])]
      .slice(0, Math.max(named.length, demand.count))
      .map(({ resource }) => ({ kind: demand.genericKind ?? resource.kind, named: resource.named }))
  }

  #available({ isShared }: GpuDemand): readonly Card[] {
    return this.#cards.filter(card => card.exclusiveTasks === 0 && (isShared || card.sharingTasks === 0))
  }

  #named(names: readonly string[]): readonly Card[] {
    return this.#cards.filter(({ resource }) => names.some(name => isNameOfGpu(resource, name)))
  }
}
