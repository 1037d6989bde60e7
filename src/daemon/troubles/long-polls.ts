import { countTimes, OTHER_PATHS, type PathRequests, type ServiceRequests } from '../../api/swarm/response-times.ts'

/** A response that begins within this time is prompt. A bound of the histogram's buckets, as is the next. */
const PROMPT_MS = 1_024
/** A response that begins after this time was held back. */
const HELD_MS = 32_768
/** For how many steps, an hour's, such a response explains waiting requests. */
const HELD_STEPS = 360
/** A path is ordinary, and no long poll, once nine in ten of its requests had prompt responses in so many steps. */
const ORDINARY_STEPS = 6
/** A path that lost a request within so many steps does not show that its service works. */
const LOSS_STEPS = 3
/** A service has few paths for long polls. If more go unanswered, it hangs. */
const POLLED_PATHS_MAX = 3
/** The most paths that are remembered, of all services. */
const PATHS_MAX = 2_000

interface PathRecord {
  /** The last steps in a row, of those with requests, in which the responses were prompt. */
  promptSteps: number
  /** The last step with an unanswered request, unless the responses have been prompt since. */
  lostStep?: number | undefined
}

interface ServiceRecord {
  readonly polledPaths: Set<string>
  /** The last step in which a path without losses had a prompt response. */
  workedStep: number
  heldStep: number
  seenStep: number
}

/**
 * Tells long polls from requests that hang. A path is polled if its visitors leave again and again while the service
 * promptly answers other paths, unless it has proved to be an ordinary one.
 */
export class LongPolls {
  readonly #services = new Map<string, ServiceRecord>()
  /** By service id and path, the least recently requested first. */
  readonly #paths = new Map<string, PathRecord>()
  #step = 0

  /** Learns from a step. */
  add(services: readonly ServiceRequests[]): void {
    this.#step++
    for (const service of services) this.#addService(service)
    for (const [id, { seenStep }] of this.#services) if (this.#step - seenStep > HELD_STEPS) this.#services.delete(id)
    for (const key of this.#paths.keys()) {
      if (this.#paths.size <= PATHS_MAX) break
      this.#paths.delete(key)
    }
  }

  isPolled(serviceId: string, path: string): boolean {
    return this.#services.get(serviceId)?.polledPaths.has(path) === true
  }

  /** Whether the service is known to keep requests waiting on purpose. */
  holdsRequests(serviceId: string): boolean {
    const service = this.#services.get(serviceId)
    return service !== undefined && (service.polledPaths.size > 0 || this.#step - service.heldStep < HELD_STEPS)
  }

  #addService({ serviceId, paths }: ServiceRequests): void {
    const service = this.#services.get(serviceId) ?? {
      polledPaths: new Set(),
      workedStep: -Infinity,
      heldStep: -Infinity,
      seenStep: 0,
    }
    this.#services.set(serviceId, service)
    service.seenStep = this.#step
    const records = paths.map(counts => ({ counts, record: this.#recordOf(`${serviceId} ${counts.path}`) }))
    const works = ({ counts, record: { lostStep = -Infinity } }: (typeof records)[number]): boolean =>
      counts.unanswered === 0 && this.#step - lostStep > LOSS_STEPS && countTimes(counts.times, PROMPT_MS) > 0
    if (records.some(works)) service.workedStep = this.#step
    for (const { counts, record } of records) this.#addPath(service, record, counts)
  }

  #addPath(service: ServiceRecord, record: PathRecord, { path, unanswered, times }: PathRequests): void {
    const late = unanswered + countTimes(times) - countTimes(times, PROMPT_MS)
    if (record.promptSteps >= ORDINARY_STEPS) service.polledPaths.delete(path)
    else if (late > countTimes(times, PROMPT_MS) / 9) {
      record.promptSteps = 0
      if (countTimes(times) > countTimes(times, HELD_MS)) service.heldStep = this.#step
      const isLostAgain = unanswered > 0 && service.workedStep > (record.lostStep ?? Infinity)
      if (isLostAgain && path !== OTHER_PATHS && service.polledPaths.size < POLLED_PATHS_MAX)
        service.polledPaths.add(path)
    } else record.promptSteps++
    if (unanswered > 0) record.lostStep = this.#step
    else if (record.promptSteps > LOSS_STEPS) record.lostStep = undefined
  }

  #recordOf(key: string): PathRecord {
    const record = this.#paths.get(key) ?? { promptSteps: 0 }
    this.#paths.delete(key)
    this.#paths.set(key, record)
    return record
  }
}
