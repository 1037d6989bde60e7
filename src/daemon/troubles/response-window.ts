import type { ProxyStats, ServiceStats } from '../../../agent/haproxy/proxy-stats.ts'
import { hasManyErrors, RESPONSE_COUNTS_MAX } from '../../api/swarm/trouble/host-troubles.ts'
import type { ResponseCount } from '../../api/generated/troubles.ts'

export const SAMPLE_MS = 10_000
/** The window is half a minute. */
const SAMPLES = 3

export interface ProxyCounters {
  /** The total of 5xx responses over all routes, which is cheap to read. Undefined while no proxy runs. */
  readonly errors: () => Promise<number | undefined>
  /** The proxy's full statistics, with one line per route. */
  readonly figures: () => Promise<ProxyStats | undefined>
}

/**
 * Counts the responses of this node's HTTP ingress in the last half minute. Per-route statistics are read only while
 * there are errors, or while the leader watches a service.
 */
export class ResponseWindow {
  readonly #proxy: ProxyCounters
  #errors = 0
  #samplesSinceError = Infinity
  #before: ProxyStats | undefined
  #samples: (readonly ResponseCount[])[] = []
  #sums: readonly ResponseCount[] = []
  #watched: readonly string[] = []

  constructor(proxy: ProxyCounters) {
    this.#proxy = proxy
  }

  /** The services that the leader watches, then those with many errors. */
  get counts(): readonly ResponseCount[] {
    const isWatched = ({ service }: ResponseCount): boolean => this.#watched.includes(service)
    return this.#sums
      .filter(count => isWatched(count) || hasManyErrors(count))
      .sort((a, b) => Number(isWatched(b)) - Number(isWatched(a)) || b.errors - a.errors)
      .slice(0, RESPONSE_COUNTS_MAX)
  }

  watch(services: readonly string[]): void {
    this.#watched = services
  }

  /** Call it every SAMPLE_MS. */
  async sample(): Promise<void> {
    const errors = await this.#proxy.errors()
    this.#samplesSinceError = errors !== undefined && errors !== this.#errors ? 0 : this.#samplesSinceError + 1
    this.#errors = errors ?? 0
    const isWanted = errors !== undefined && (this.#samplesSinceError < SAMPLES || this.#watched.length > 0)
    const [before, now] = [this.#before, isWanted ? await this.#proxy.figures() : undefined]
    this.#before = now
    this.#samples = before && now ? [...this.#samples, growth(before, now)].slice(-SAMPLES) : []
    const sums = new Map<string, ResponseCount>()
    for (const { service, total, errors } of this.#samples.flat()) {
      const sum = sums.get(service)
      sums.set(service, { service, total: total + (sum?.total ?? 0), errors: errors + (sum?.errors ?? 0) })
    }
    this.#sums = [...sums.values()]
  }
}

function growth(before: ProxyStats, now: ProxyStats): readonly ResponseCount[] {
  return [...now.services].flatMap(([service, figures]) => {
    const [old, count] = [countOf(before.services.get(service)), countOf(figures)]
    // A proxy reload resets its counters.
    const isReset = count.total < old.total || count.errors < old.errors
    const [total, errors] = isReset ? [count.total, count.errors] : [count.total - old.total, count.errors - old.errors]
    return total === 0 ? [] : { service, total, errors: Math.min(errors, total) }
  })
}

function countOf(figures: ServiceStats | undefined): { readonly total: number; readonly errors: number } {
  const total = [...(figures?.responses.values() ?? [])].reduce((sum, count) => sum + count, 0)
  return { total, errors: figures?.responses.get('5xx') ?? 0 }
}
