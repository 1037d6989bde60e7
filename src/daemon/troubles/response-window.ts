import type { ResponseCount } from '../../api/generated/troubles.ts'
import { isMostlyHeld, longPollsAmong } from '../../api/swarm/http/long-polls.ts'
import { countTimes, REQUEST_STEP_MS, type RequestStep, type ServiceRequests } from '../../api/swarm/response-times.ts'
import { hasManyFailures } from '../../api/swarm/trouble/failing-requests.ts'
import { failuresOf, RESPONSE_COUNTS_MAX } from '../../api/swarm/trouble/host-troubles.ts'
import type { Clock } from '../../base/clock.ts'
import { groupBy } from '../../base/group-by.ts'
import { PathHistories } from './path-histories.ts'

/** The window is half a minute. */
const STEPS = 3

/** What is kept of a service's step. */
interface Sample extends Pick<ServiceRequests, 'serviceId' | 'serviceName' | 'errors' | 'waiting'> {
  readonly responses: number
  /** Whether a task responded, rather than only the proxy. */
  readonly hasAnswers: boolean
  readonly losses: readonly { readonly path: string; readonly unanswered: number }[]
}

/** Counts how the requests to this node's HTTP ingress have ended in the last half minute, without long polls. */
export class ResponseWindow {
  readonly #clock: Clock
  readonly #histories = new PathHistories()
  #steps: readonly (readonly Sample[])[] = []
  #addedMs = -Infinity
  #sums: readonly ResponseCount[] = []
  #watched: readonly string[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The services that the leader watches, then those with many failures. None while nothing is counted. */
  get counts(): readonly ResponseCount[] {
    if (this.#isOutdated()) return []
    const isWatched = ({ service }: ResponseCount): boolean => this.#watched.includes(service)
    return this.#sums
      .filter(count => isWatched(count) || hasManyFailures(count))
      .sort((a, b) => Number(isWatched(b)) - Number(isWatched(a)) || failuresOf(b) - failuresOf(a))
      .slice(0, RESPONSE_COUNTS_MAX)
  }

  watch(services: readonly string[]): void {
    this.#watched = services
  }

  add({ services }: RequestStep): void {
    this.#histories.add(services)
    const latest = services.map(sampleOf)
    this.#steps = [...(this.#isOutdated() ? [] : this.#steps), latest].slice(-STEPS)
    this.#addedMs = this.#clock.monotonicMs()
    const waiting = new Map(latest.map(sample => [sample.serviceName, this.#hanging(sample)]))
    this.#sums = [...groupBy(this.#steps.flat(), ({ serviceName }) => serviceName)].flatMap(([service, samples]) => {
      const sum = (count: (sample: Sample) => number): number => samples.reduce((all, each) => all + count(each), 0)
      // While other requests are answered, those that wait may be long polls of which none has ended yet.
      const hanging = samples.some(({ hasAnswers }) => hasAnswers) ? 0 : (waiting.get(service) ?? 0)
      const unanswered = sum(sample => this.#lost(sample)) + hanging
      const total = sum(({ responses }) => responses) + unanswered
      return total === 0 ? [] : { service, total, errors: sum(({ errors }) => errors), unanswered }
    })
  }

  #lost({ serviceId, losses }: Sample): number {
    if (losses.length === 0) return 0
    const polls = longPollsAmong(this.#histories.of(serviceId))
    return losses.reduce((sum, { path, unanswered }) => sum + (polls.includes(path) ? 0 : unanswered), 0)
  }

  /** Waiting requests have no path yet, so none counts for a service that is known to hold some. */
  #hanging({ serviceId, waiting }: Sample): number {
    if (waiting === 0) return 0
    const paths = this.#histories.of(serviceId)
    return longPollsAmong(paths).length > 0 || paths.some(isMostlyHeld) ? 0 : waiting
  }

  #isOutdated(): boolean {
    return this.#clock.monotonicMs() - this.#addedMs > STEPS * REQUEST_STEP_MS
  }
}

function sampleOf(service: ServiceRequests): Sample {
  const { serviceId, serviceName, requests, errors, unanswered, waiting, times, paths } = service
  const losses = paths.flatMap(each => (each.unanswered === 0 ? [] : { path: each.path, unanswered: each.unanswered }))
  return {
    serviceId,
    serviceName,
    errors,
    waiting,
    responses: requests - unanswered,
    hasAnswers: countTimes(times) > 0,
    losses,
  }
}
