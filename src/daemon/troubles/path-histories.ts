import { pathHistory, type PathHistory } from '../../api/swarm/http/long-polls.ts'
import { countTimes, type PathRequests, type ServiceRequests } from '../../api/swarm/response-times.ts'
import { SLOWED_MS } from '../../api/swarm/trouble/slow-responses.ts'

/** A response that begins within this time is prompt. A bound of the histogram's buckets. */
const PROMPT_MS = 1_024
/** A path is ordinary once nine in ten of its requests had prompt responses, in so many steps in a row. */
const ORDINARY_STEPS = 6
/** A path is quick after as many prompt steps in a row, or after these if it has been slow, as a busy long poll has. */
const QUICK_AFTER_SLOW_STEPS = 60
/** A path is forgotten after so many steps, an hour's, without a request. */
const IDLE_STEPS = 360
/** The most paths that are remembered, of all services. */
const PATHS_MAX = 2_000

interface PathRecord extends PathHistory {
  readonly serviceId: string
  readonly promptSteps: number
  /** The prompt steps in a row, until the path is quick. */
  readonly quickSteps: number
  readonly wasSlow: boolean
  readonly seenStep: number
}

/** Remembers how the paths of each service have been answered, to recognise long polls, and pages that have slowed. */
export class PathHistories {
  /** By service id and path, the least recently requested first. */
  readonly #records = new Map<string, PathRecord>()
  #step = 0

  add(services: readonly ServiceRequests[]): void {
    this.#step++
    for (const { serviceId, paths } of services) for (const counts of paths) this.#addPath(serviceId, counts)
    for (const [key, { seenStep }] of this.#records) {
      if (this.#records.size <= PATHS_MAX && this.#step - seenStep <= IDLE_STEPS) break
      this.#records.delete(key)
    }
  }

  of(serviceId: string): readonly PathHistory[] {
    return [...this.#records.values()].filter(record => record.serviceId === serviceId)
  }

  /** Whether a path is known to answer quickly. It stays so when it becomes slow. */
  isQuick(serviceId: string, path: string): boolean {
    const { quickSteps = 0, wasSlow = false } = this.#records.get(`${serviceId} ${path}`) ?? {}
    return quickSteps >= (wasSlow ? QUICK_AFTER_SLOW_STEPS : ORDINARY_STEPS)
  }

  #addPath(serviceId: string, counts: PathRequests): void {
    const key = `${serviceId} ${counts.path}`
    const { responses = 0, held = 0, promptSteps = 0, quickSteps = 0, wasSlow = false } = this.#records.get(key) ?? {}
    const isQuick = this.isQuick(serviceId, counts.path)
    const added = pathHistory(counts.path, counts)
    const isOrdinary = promptSteps >= ORDINARY_STEPS
    const isPrompt = countTimes(counts.times, PROMPT_MS) >= 0.9 * (added.responses + counts.unanswered)
    this.#records.delete(key)
    this.#records.set(key, {
      serviceId,
      path: counts.path,
      responses: responses + added.responses,
      // An ordinary path that becomes slow must not turn into a long poll, however long that lasts.
      held: isOrdinary ? 0 : held + added.held,
      promptSteps: isOrdinary || isPrompt ? promptSteps + 1 : 0,
      quickSteps: isQuick || isPrompt ? quickSteps + 1 : 0,
      wasSlow: wasSlow || (!isQuick && 2 * countTimes(counts.times, SLOWED_MS) < added.responses),
      seenStep: this.#step,
    })
  }
}
