import { Gauge, type Registry } from 'prom-client'
import type { ManagerStatusResponse, ObjectCount } from '../../api/generated/control.ts'
import { TASK_STATE_NUMBERS } from '../../api/swarm/task-state.ts'

export interface SwarmSources {
  /** Undefined outside a swarm. */
  readonly member: () =>
    | { readonly nodeId: string; readonly clusterId: string; readonly isManager: boolean }
    | undefined
  /** Undefined when this host has no manager, or it does not respond. */
  readonly manager: () => Promise<
    { readonly status: Pick<ManagerStatusResponse, 'leader'>; readonly counts: readonly ObjectCount[] } | undefined
  >
}

const NODE_STATES = ['unknown', 'down', 'ready', 'disconnected']
/** The object kinds that are counted without states, each with the plural used in its gauge's name. */
const TOTALS: Readonly<Record<string, string>> = {
  service: 'services',
  network: 'networks',
  secret: 'secrets',
  config: 'configs',
}

/** The swarm's metrics under dockerd's names. As there, each manager reports the whole swarm. */
export class SwarmMetrics {
  readonly #gauges: ReturnType<typeof createGauges>
  readonly #sources: SwarmSources

  constructor(registry: Registry, sources: SwarmSources) {
    this.#gauges = createGauges(registry)
    this.#sources = sources
  }

  /** Reads all values together, so that one scrape is consistent. */
  async refresh(): Promise<void> {
    const { info, isManager, isLeader, nodes, tasks, totals } = this.#gauges
    const member = this.#sources.member()
    const manager = member?.isManager === true ? await this.#sources.manager() : undefined
    info.reset()
    if (member !== undefined) info.set({ swarm_id: member.clusterId, node_id: member.nodeId }, 1)
    isManager.set(member?.isManager === true ? 1 : 0)
    isLeader.set(manager?.status.leader === true ? 1 : 0)
    for (const state of NODE_STATES) nodes.set({ state }, 0)
    for (const state of Object.keys(TASK_STATE_NUMBERS)) tasks.set({ state }, 0)
    for (const gauge of totals.values()) gauge.set(0)
    for (const { kind, state, count } of manager?.counts ?? []) {
      if (kind === 'node') nodes.set({ state }, count)
      else if (kind === 'task') tasks.set({ state }, count)
      else totals.get(kind)?.set(count)
    }
  }
}

function createGauges(registry: Registry) {
  const gauge = (name: string, help: string, labelNames: string[] = []): Gauge =>
    new Gauge({ name: `swarm_${name}`, help, labelNames, registers: [registry] })
  return {
    info: gauge('node_info', 'Information related to the swarm', ['swarm_id', 'node_id']),
    isManager: gauge('node_manager', 'Whether this node is a manager or not'),
    isLeader: gauge('manager_leader', 'Indicates if this manager node is a leader'),
    nodes: gauge('manager_nodes', 'The number of nodes', ['state']),
    tasks: gauge('manager_tasks_total', 'The number of tasks in the cluster object store', ['state']),
    totals: new Map(
      Object.entries(TOTALS).map(([kind, name]) => [
        kind,
        gauge(`manager_${name}_total`, `The number of ${name} in the cluster object store`),
      ]),
    ),
  }
}
