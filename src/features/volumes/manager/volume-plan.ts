import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import type { StoreView, StoreWrite } from '../../../../manager/store/object-store.ts'
import type { Decision } from '../../../../manager/store/reconciler.ts'
import type { Node, Volume, VolumeTransfer } from '../../../api/generated/objects.ts'
import { TargetSelector } from './choose-target.ts'

/** Collects the store writes of one reconcile pass over a node's volumes. Each group advances by at most one step. */
export class VolumeReconcilePlan {
  readonly view: StoreView
  readonly nowMs: number
  readonly createId: () => string
  /** The node being reconciled; undefined if it was removed. */
  readonly node: Node | undefined
  readonly targets: TargetSelector
  readonly writes: StoreWrite[] = []
  #wakeAtMs = Infinity

  constructor(view: StoreView, nodeId: string, nowMs: number, createId: () => string) {
    this.view = view
    this.nowMs = nowMs
    this.createId = createId
    this.node = view.get('node', nodeId)
    this.targets = new TargetSelector(view)
  }

  update(volumes: readonly Volume[], change: (volume: Volume) => Volume): void {
    for (const volume of volumes) this.writes.push({ action: 'update', kind: 'volume', object: change(volume) })
  }

  /** Requeues the node for `atMs`, if that is in the future. @returns whether it is in the future */
  waitsUntil(atMs: number): boolean {
    if (atMs <= this.nowMs) return false
    this.#wakeAtMs = Math.min(this.#wakeAtMs, atMs)
    return true
  }

  /** Requeues the node after a delay. */
  wakeAfter(delayMs: number): void {
    this.waitsUntil(this.nowMs + delayMs)
  }

  /** Why the transfer cannot finish; undefined unless one of its nodes is down or removed. */
  whyBroken(volume: Volume, transfer: VolumeTransfer): string | undefined {
    const ends = transfer.isRestore === true ? [transfer.toNodeId] : [volume.nodeId, transfer.toNodeId]
    for (const node of ends.map(id => this.view.get('node', id))) {
      if (node === undefined) return 'one of its nodes was removed'
      if (node.status?.state === 'down') return `node ${hostOf(node)} is down`
    }
    return undefined
  }

  decision(): Decision {
    return this.#wakeAtMs === Infinity ? { writes: this.writes } : { writes: this.writes, wakeAtMs: this.#wakeAtMs }
  }
}
