import { recentSeconds, REPORTED_TASKS_MAX, RESPONSES_KEPT_S } from '../../src/api/swarm/recent-responses.ts'
import type { ResponseSecond, TaskResponses } from '../../src/api/generated/updates.ts'

interface Report {
  readonly atMs: number
  readonly tasks: ReadonlyMap<string, readonly ResponseSecond[]>
}

/** The last report of each node, in the leader's memory. Times are monotonic. */
export class ResponseBoard {
  readonly #reports = new Map<string, Report>()

  put(nodeId: string, tasks: readonly TaskResponses[], atMs: number): void {
    const bounded = tasks.slice(0, REPORTED_TASKS_MAX)
    this.#reports.set(nodeId, { atMs, tasks: new Map(bounded.map(each => [each.task, recentSeconds(each.seconds)])) })
  }

  /** The last responses of each task over all nodes, by its name. */
  read(nowMs: number): ReadonlyMap<string, readonly ResponseSecond[]> {
    const all = new Map<string, ResponseSecond[]>()
    for (const [nodeId, { atMs, tasks }] of this.#reports) {
      const sinceS = Math.floor((nowMs - atMs) / 1000)
      if (sinceS >= RESPONSES_KEPT_S) this.#reports.delete(nodeId)
      for (const [task, seconds] of tasks) {
        const known = all.get(task) ?? []
        all.set(task, known)
        known.push(...seconds.map(second => ({ ...second, ageS: second.ageS + sinceS })))
      }
    }
    return new Map([...all].map(([task, seconds]) => [task, recentSeconds(seconds)]))
  }

  clear(): void {
    this.#reports.clear()
  }
}
