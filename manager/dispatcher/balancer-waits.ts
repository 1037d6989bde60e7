import type { NetworkRevision } from '../../src/api/generated/dispatcher.ts'
import type { Node, Task } from '../../src/api/generated/objects.ts'
import { abortable } from '../../src/base/async/abort.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { StoreView } from '../store/object-store.ts'
import { hasAddress, type SharedTable } from './build-network-table.ts'

/** Longest wait for all nodes to confirm a change. It is extended while most nodes are slow (see `lagMs`). */
const CONFIRM_LIMIT_MS = 5_000
/** Extra time for a ready node, which is slow rather than dead, and would send clients to a task that has stopped. */
const READY_EXTRA_MS = 24_000
/** Longest wait for nodes of earlier versions, which confirm their tables with heartbeats only. */
const HEARTBEAT_ONLY_LIMIT_MS = 2_000

/** A change of a task that the load balancers of all nodes have to apply. */
interface Wait {
  readonly task: Task
  readonly isWithdrawn: boolean
  readonly assets: string | undefined
  /** Missing confirmations by network. Undefined while no table has the change. */
  readonly open: Map<string, MissingConfirmations | undefined>
  readonly finish: () => void
}
interface MissingConfirmations {
  readonly revision: number
  readonly nodeIds: Set<string>
}

interface AppliedTables {
  readonly revisions: Map<string, number>
  /** Revisions that the node did not confirm in time: until it has caught up, no other task waits for it. */
  readonly missed: Map<string, number>
  /** The node calls ConfirmNetworks, not only Heartbeat. */
  confirmsAtOnce: boolean
}

/**
 * Tracks which network tables each node's kernel has applied. A task's node waits here until all load balancers have
 * added the task, before it reports it as running, or have removed it, before it stops it (D-930).
 */
export class BalancerWaits {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #view: () => StoreView
  readonly #tableOf: (networkId: string) => SharedTable | undefined
  readonly #lagMs: () => number
  readonly #applied = new Map<string, AppliedTables>()
  readonly #waits = new Set<Wait>()

  /** @param options.tableOf the network's table as it was last sent */
  constructor(options: {
    readonly clock: Clock
    readonly logger: Logger
    readonly view: () => StoreView
    readonly tableOf: (networkId: string) => SharedTable | undefined
    /** The extra time that tables need at present, because most nodes are slow to apply them. */
    readonly lagMs: () => number
  }) {
    this.#lagMs = options.lagMs
    this.#clock = options.clock
    this.#logger = options.logger
    this.#view = options.view
    this.#tableOf = options.tableOf
  }

  /**
   * Resolves when each node on the task's networks sends clients to the task, or no longer does (`isWithdrawn`); at the
   * latest after CONFIRM_LIMIT_MS and twice the lag: once for the table to leave, once for the nodes to apply it.
   * A node that is still ready gets READY_EXTRA_MS instead.
   * @param assets the ingress network's table must name these for the task, so that the nodes have fetched them
   * @returns ids of the nodes that did not confirm the change
   */
  async until(task: Task, isWithdrawn: boolean, signal: AbortSignal, assets?: string): Promise<readonly string[]> {
    let finish = (): void => {}
    const done = new Promise<void>(resolve => (finish = resolve))
    const networkIds = task.networks.filter(hasAddress).map(({ networkId }) => networkId)
    const wait: Wait = { task, isWithdrawn, assets, open: new Map(networkIds.map(id => [id, undefined])), finish }
    this.#waits.add(wait)
    const heartbeatOnly = this.#clock.after(HEARTBEAT_ONLY_LIMIT_MS, () =>
      this.#drop(wait, id => !this.#appliedBy(id).confirmsAtOnce),
    )
    let limit = this.#clock.after(CONFIRM_LIMIT_MS, () => {
      limit = this.#clock.after(this.#awaitsReadyNode(wait) ? READY_EXTRA_MS : 2 * this.#lagMs(), finish)
    })
    try {
      this.#updateWait(wait)
      await abortable(done, signal)
    } finally {
      this.#waits.delete(wait)
      heartbeatOnly.cancel()
      limit.cancel()
    }
    return this.#noteMissed(wait)
  }

  /**
   * Records the tables that a node's kernel has applied.
   * @param isAtOnce the node called ConfirmNetworks; false for a heartbeat
   */
  confirm(nodeId: string, revisions: readonly NetworkRevision[], isAtOnce = false): void {
    const applied = this.#appliedBy(nodeId)
    applied.confirmsAtOnce ||= isAtOnce
    const view = this.#view()
    for (const { networkId, revision } of revisions) {
      if (view.get('network', networkId) === undefined) continue
      // A heartbeat can arrive after a newer confirmation.
      applied.revisions.set(networkId, Math.max(revision, applied.revisions.get(networkId) ?? 0))
      if (revision >= (applied.missed.get(networkId) ?? Infinity)) applied.missed.delete(networkId)
    }
    for (const wait of this.#waits) {
      for (const [networkId, missing] of wait.open)
        if (missing !== undefined && this.hasApplied(nodeId, networkId, missing.revision))
          missing.nodeIds.delete(nodeId)
      finishIfConfirmed(wait)
    }
  }

  /** Whether the node has confirmed this revision of the network's table, or a later one. */
  hasApplied(nodeId: string, networkId: string, revision: number): boolean {
    return (this.#applied.get(nodeId)?.revisions.get(networkId) ?? -1) >= revision
  }

  /** Call this after new tables were sent to the nodes. */
  tablesChanged(): void {
    for (const wait of this.#waits) this.#updateWait(wait)
  }

  /** Stops waiting for confirmations from a node that is down or was removed. */
  forget(nodeId: string): void {
    this.#applied.delete(nodeId)
    for (const wait of this.#waits) this.#drop(wait, id => id === nodeId)
  }

  /** Stops waiting for confirmations of a removed network's table, since none will arrive. */
  forgetNetwork(networkId: string): void {
    for (const wait of this.#waits) {
      wait.open.delete(networkId)
      if (wait.open.size === 0) wait.finish()
    }
    for (const { revisions, missed } of this.#applied.values()) {
      revisions.delete(networkId)
      missed.delete(networkId)
    }
  }

  /** Finds the networks whose tables now have the change, and the nodes that have yet to confirm them. */
  #updateWait(wait: Wait): void {
    const view = this.#view()
    for (const [networkId, known] of wait.open) {
      const table = known === undefined ? this.#tableOf(networkId) : undefined
      if (known !== undefined || (table !== undefined && !hasChange(table, wait))) continue
      const revision = table?.revision ?? 0
      // Read the nodes from the store, because the table omits those that have no address of their own on the network
      // (D-955).
      const nodes = table === undefined ? [] : view.nodesOnNetwork(networkId).filter(isUp)
      const waitedFor = nodes
        .map(({ id }) => id)
        .filter(id => !this.hasApplied(id, networkId, revision) && !this.#appliedBy(id).missed.has(networkId))
      wait.open.set(networkId, { revision, nodeIds: new Set(waitedFor) })
    }
    finishIfConfirmed(wait)
  }

  #awaitsReadyNode({ open }: Wait): boolean {
    const nodeIds = [...open.values()].flatMap(missing => [...(missing?.nodeIds ?? [])])
    return nodeIds.some(id => this.#view().get('node', id)?.status?.state === 'ready')
  }

  /** Stops waiting for these nodes, and ends the wait when none is left. */
  #drop(wait: Wait, isDone: (nodeId: string) => boolean): void {
    for (const missing of wait.open.values())
      for (const id of missing?.nodeIds ?? []) if (isDone(id)) missing?.nodeIds.delete(id)
    finishIfConfirmed(wait)
  }

  #noteMissed({ task, isWithdrawn, open }: Wait): readonly string[] {
    const silent = new Set<string>()
    for (const [networkId, missing] of open) {
      for (const id of missing?.nodeIds ?? []) {
        silent.add(id)
        this.#appliedBy(id).missed.set(networkId, missing?.revision ?? 0)
      }
    }
    if (silent.size > 0)
      this.#logger.warn('nodes did not confirm a change of their balancers in time', {
        taskId: task.id,
        change: isWithdrawn ? 'withdrawn' : 'reachable',
        nodeIds: [...silent],
      })
    return [...silent]
  }

  #appliedBy(nodeId: string): AppliedTables {
    let applied = this.#applied.get(nodeId)
    if (applied === undefined)
      this.#applied.set(nodeId, (applied = { revisions: new Map(), missed: new Map(), confirmsAtOnce: false }))
    return applied
  }
}

function finishIfConfirmed({ open, finish }: Wait): void {
  for (const [networkId, missing] of open) if (missing?.nodeIds.size === 0) open.delete(networkId)
  if (open.size === 0) finish()
}

function hasChange({ endpoints, ingress }: SharedTable, { task, isWithdrawn, assets }: Wait): boolean {
  const endpoint = endpoints.find(({ taskId }) => taskId === task.id)
  if (isWithdrawn) return endpoint?.ready !== true
  return endpoint !== undefined && (!ingress || assets === undefined || endpoint.assets === assets)
}

/** Includes unknown and disconnected nodes: they keep load balancing while they reconnect to this leader. */
function isUp({ status }: Node): boolean {
  return status !== undefined && status.state !== 'down'
}
