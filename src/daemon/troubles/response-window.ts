import type { ResponseCount } from '../../api/generated/troubles.ts'
import { isMostlyHeld, LONG_POLL_PATH, longPollsAmong } from '../../api/swarm/http/long-polls.ts'
import {
  countTimes,
  OTHER_PATHS,
  REQUEST_STEP_MS,
  type RequestStep,
  type ServiceRequests,
} from '../../api/swarm/response-times.ts'
import { hasManyFailures } from '../../api/swarm/trouble/failing-requests.ts'
import { failuresOf, RESPONSE_COUNTS_MAX } from '../../api/swarm/trouble/host-troubles.ts'
import { hasManySlowed, SLOWED_MS } from '../../api/swarm/trouble/slow-responses.ts'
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
  readonly quickPaths: readonly QuickPath[]
}

/** The responses on a path that is known to answer quickly. */
interface QuickPath {
  readonly path: string
  readonly responses: number
  readonly slowed: number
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

  /** The watched services, then those with many failed or slow requests. None while nothing is counted. */
  get counts(): readonly ResponseCount[] {
    if (this.#isOutdated()) return []
    const isWatched = ({ service }: ResponseCount): boolean => this.#watched.includes(service)
    return this.#sums
      .filter(count => isWatched(count) || hasManyFailures(count) || hasManySlowed(count))
      .sort((a, b) => Number(isWatched(b)) - Number(isWatched(a)) || failuresOf(b) - failuresOf(a))
      .slice(0, RESPONSE_COUNTS_MAX)
  }

  watch(services: readonly string[]): void {
    this.#watched = services
  }

  add({ services }: RequestStep): void {
    this.#histories.add(services)
    const latest = services.map(service => sampleOf(service, this.#histories))
    this.#steps = [...(this.#isOutdated() ? [] : this.#steps), latest].slice(-STEPS)
    this.#addedMs = this.#clock.monotonicMs()
    const waiting = new Map(latest.map(sample => [sample.serviceName, this.#hanging(sample)]))
    this.#sums = [...groupBy(this.#steps.flat(), ({ serviceName }) => serviceName)].flatMap(([service, samples]) => {
      const sum = (count: (sample: Sample) => number): number => samples.reduce((all, each) => all + count(each), 0)
      // While other requests are answered, those that wait may be long polls of which none has ended yet.
      const hanging = samples.some(({ hasAnswers }) => hasAnswers) ? 0 : (waiting.get(service) ?? 0)
      const unanswered = sum(sample => this.#lost(sample)) + hanging
      const total = sum(({ responses }) => responses) + unanswered
      const slowness = slownessOf(samples.flatMap(({ quickPaths }) => quickPaths))
      return total === 0 ? [] : { service, total, errors: sum(({ errors }) => errors), unanswered, ...slowness }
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

function sampleOf(service: ServiceRequests, histories: PathHistories): Sample {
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
    quickPaths: paths
      .filter(({ path }) => path !== OTHER_PATHS && !LONG_POLL_PATH.test(path) && histories.isQuick(serviceId, path))
      .map(({ path, times: own }) => ({
        path,
        responses: countTimes(own),
        slowed: countTimes(own) - countTimes(own, SLOWED_MS),
      })),
  }
}

/** One slow path beside quick ones is no slow site, unless it is the home page: it may be a report or a long poll. */
function slownessOf(paths: readonly QuickPath[]): Pick<ResponseCount, 'usuallyQuick' | 'slowed'> {
  const slowPaths = new Set(paths.filter(({ slowed }) => slowed > 0).map(({ path }) => path))
  const isSiteSlow = slowPaths.size > 1 || slowPaths.has('/') || paths.every(({ path }) => slowPaths.has(path))
  return {
    usuallyQuick: paths.reduce((sum, { responses }) => sum + responses, 0),
    slowed: isSiteSlow ? paths.reduce((sum, { slowed }) => sum + slowed, 0) : 0,
  }
}
