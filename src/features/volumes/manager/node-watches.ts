import type { Volume } from '../../../api/generated/objects.ts'
import { withoutKeys } from '../../../api/swarm/volume/transfer-keys.ts'
import type { WatchVolumesRequest, WatchVolumesResponse } from '../../../api/generated/volumes.ts'
import { abortable } from '../../../base/async/abort.ts'
import { createLatch } from '../../../base/async/latch.ts'
import type { ObjectStore, StoreCommit, StoreView } from '../../../../manager/store/object-store.ts'
import { nextTasksOf, nodesOf } from './volume-group.ts'

/** Streams to each node the volumes that concern it. */
export class NodeWatches {
  readonly #store: ObjectStore
  readonly #watchers = new Map<string, Set<() => void>>()

  constructor(store: ObjectStore) {
    this.#store = store
  }

  /** Yields the node's volumes, now and after changes. A slow reader gets one message for several. */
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
        yield volumesFor(this.#store.view(), nodeId, request)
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
      if (change.kind === 'volume') this.#wake([change.object, change.old ?? change.object].flatMap(nodesOf))
  }

  #wake(nodeIds: Iterable<string>): void {
    for (const id of nodeIds) for (const wake of this.#watchers.get(id) ?? []) wake()
  }
}

function volumesFor(view: StoreView, nodeId: string, { held }: WatchVolumesRequest): WatchVolumesResponse {
  const volumes = view.list('volume').filter(volume => volume.id in held || nodesOf(volume).includes(nodeId))
  const arriving = volumes.filter(({ move }) => move?.toNodeId === nodeId)
  const arrivals = [...new Set(arriving.map(({ move }) => move?.id ?? ''))].map(id => {
    const tasks = nextTasksOf(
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
