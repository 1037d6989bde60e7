import type { SetAside, VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import type { VolumeInventory, WatchVolumesRequest } from '../../../api/generated/volumes.ts'
import { originOf } from '../../../api/swarm/volume/data-epoch.ts'

export type NodeReport = Pick<WatchVolumesRequest, 'inventory' | 'held'>
type IndexName = 'plain' | 'foreign' | 'empty' | 'origins' | 'held'

/** The latest volume report of each node, indexed by volume name. Kept only in the leader's memory. */
export class NodeInventories implements VolumeInventories {
  readonly #reports = new Map<string, NodeReport>()
  /** Node ids by index and name. */
  readonly #nodes = new Map<string, Set<string>>()
  readonly #watchers = new Set<() => void>()

  /** Replaces a node's report. @param report undefined if the node was removed */
  record(nodeId: string, report: NodeReport | undefined): void {
    for (const key of indexKeysOfReport(this.#reports.get(nodeId))) {
      this.#nodes.get(key)?.delete(nodeId)
      if (this.#nodes.get(key)?.size === 0) this.#nodes.delete(key)
    }
    for (const key of indexKeysOfReport(report)) this.#nodes.set(key, (this.#nodes.get(key) ?? new Set()).add(nodeId))
    if (report === undefined) this.#reports.delete(nodeId)
    else this.#reports.set(nodeId, report)
    for (const watcher of this.#watchers) watcher()
  }

  watch(callback: () => void): Disposable {
    this.#watchers.add(callback)
    return { [Symbol.dispose]: () => void this.#watchers.delete(callback) }
  }

  hasReported(nodeId: string): boolean {
    return this.#reports.has(nodeId)
  }

  holdersOf(name: string): readonly string[] {
    return this.#find('plain', name)
  }

  isEmpty(name: string, nodeId: string): boolean {
    return this.#nodes.get(indexKey('empty', name))?.has(nodeId) === true
  }

  hasCustomDriver(name: string): boolean {
    return this.#nodes.has(indexKey('foreign', name))
  }

  setAsideFrom(origin: string): readonly SetAside[] {
    return this.#find('origins', origin).flatMap(nodeId =>
      Object.entries(this.of(nodeId)?.setAside ?? {})
        .filter(([name]) => originOf(name) === origin)
        .map(([name, expiresAtMs]) => ({ nodeId, name, expiresAtMs })),
    )
  }

  unmarkedOn(nodeId: string): readonly string[] {
    const { plain = [], empty = [], marks = {}, setAside = {} } = this.of(nodeId) ?? {}
    const others = new Set([...empty, ...Object.keys(marks), ...Object.keys(setAside)])
    return plain.filter(name => !others.has(name))
  }

  /** Lists the nodes that hold data of the volume, each with the epoch (generation number) of that data. */
  dataOf(volumeId: string): readonly { readonly nodeId: string; readonly epoch: number }[] {
    return this.#find('held', volumeId).map(nodeId => ({
      nodeId,
      epoch: this.#reports.get(nodeId)?.held[volumeId] ?? 0,
    }))
  }

  of(nodeId: string): VolumeInventory | undefined {
    return this.#reports.get(nodeId)?.inventory
  }

  #find(index: IndexName, name: string): readonly string[] {
    return [...(this.#nodes.get(indexKey(index, name)) ?? [])].sort()
  }
}

function indexKey(index: IndexName, name: string): string {
  return `${index}/${name}`
}

function indexKeysOfReport(report: NodeReport | undefined): readonly string[] {
  const { plain = [], foreign = [], empty = [], setAside = {} } = report?.inventory ?? {}
  const origins = Object.keys(setAside).map(originOf)
  return Object.entries({ plain, foreign, empty, origins, held: Object.keys(report?.held ?? {}) }).flatMap(
    ([index, names]) => names.map(name => indexKey(index as IndexName, name)),
  )
}
