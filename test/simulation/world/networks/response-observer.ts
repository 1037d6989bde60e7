import type { AgentOptions } from '../../../../agent/agent.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import { UPDATES_RPC } from '../../../../src/api/generated/methods.ts'
import { HTTP_INGRESS } from '../../../../src/api/swarm/http/ingress-settings.ts'
import type { TaskResponses } from '../../../../src/api/generated/updates.ts'
import type { Observer } from '../feature.ts'
import type { Daemon, Host } from '../host.ts'
import { updateCluster } from '../services.ts'
import type { World } from '../world.ts'

const REQUESTS_PER_S = 10
const REQUESTS_PER_MINUTE = 60 * REQUESTS_PER_S
const REPORT_MS = 1_000
const SECONDS_KEPT = 3

/** Stands in for HAProxy and its clients: while an update is checked, each node reports its tasks' responses. */
export class ResponseObserver implements Observer {
  readonly #world: World
  readonly #reporting = new WeakSet<Daemon>()

  constructor(world: World) {
    this.#world = world
  }

  /** Switches the ingress on in the stories that have routes. */
  async setUp(): Promise<void> {
    if (this.#world.mentions('"shoal.http"')) await updateCluster(this.#world, { labels: { [HTTP_INGRESS]: 'true' } })
  }

  /** Heartbeats report the services whose responses are errors, and those that the leader watches. */
  agentOptions({ containers }: Host): Partial<AgentOptions> {
    let watched: readonly string[] = []
    const report = () => {
      const responses = [...containers.values()].flatMap(({ task: { serviceAnnotations }, state, behaviour }) => {
        const { name: service = '', labels = {} } = serviceAnnotations ?? {}
        const isCounted =
          state === 'healthy' && 'shoal.http' in labels && (behaviour.kind === 'errors' || watched.includes(service))
        return isCounted
          ? { service, total: REQUESTS_PER_MINUTE, errors: behaviour.kind === 'errors' ? REQUESTS_PER_MINUTE : 0 }
          : []
      })
      return responses.length === 0 ? undefined : make('NodeReport', { responses })
    }
    return { nodeReporter: { report, watch: services => (watched = services) } }
  }

  onProvide({ daemon }: Host): void {
    if (daemon === undefined || this.#reporting.has(daemon)) return
    this.#reporting.add(daemon)
    const report = (): void => {
      const tasks = this.#responses(daemon)
      if (tasks === undefined) return void this.#reporting.delete(daemon)
      // As in the daemon, a report that fails is dropped.
      daemon.agent.call(UPDATES_RPC.reportResponses, { tasks }, { timeoutMs: 2 * REPORT_MS }).catch(() => undefined)
      daemon.clock.after(REPORT_MS, report)
    }
    report()
  }

  /** Undefined while no update is checked. */
  #responses({ executor }: Daemon): readonly TaskResponses[] | undefined {
    const { services = [], endpoints = [] } = executor.tables.find(table => table.httpIngress !== undefined) ?? {}
    const counted = services.filter(({ countsResponses }) => countsResponses).map(({ serviceId }) => serviceId)
    if (counted.length === 0) return undefined
    return endpoints.flatMap(({ taskId, serviceId, ready }) => {
      const container = ready && counted.includes(serviceId) ? this.#world.containerOf(taskId) : undefined
      if (container?.state !== 'healthy') return []
      const errors = container.behaviour.kind === 'errors' ? REQUESTS_PER_S : 0
      const length = Math.min(SECONDS_KEPT, Math.ceil((container.servedMs ?? 0) / 1000))
      const seconds = Array.from({ length }, (_, ageS) => ({ ageS, total: REQUESTS_PER_S, errors, refused: 0 }))
      return { task: container.task.annotations?.name ?? '', seconds }
    })
  }
}
