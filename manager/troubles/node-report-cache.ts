import { make } from '../../src/api/codec/codec.ts'
import type { NodeReport, ResponseCount } from '../../src/api/generated/troubles.ts'
import { OFFSET_MAX_MS } from '../../src/api/swarm/trouble/clock-trouble.ts'
import { hasManyFailures } from '../../src/api/swarm/trouble/failing-requests.ts'
import {
  failuresOf,
  RESPONSE_COUNTS_MAX,
  SHORTAGES_MAX,
  TASK_DISKS_MAX,
} from '../../src/api/swarm/trouble/host-troubles.ts'
import { hasManySlowed } from '../../src/api/swarm/trouble/slow-responses.ts'
import type { Clock } from '../../src/base/clock.ts'
import { printableLine } from '../../src/base/text/printable.ts'

const NAME_LENGTH_MAX = 200
/** A mount point is part of a trouble's id, by which an alert is muted. */
const MOUNT_POINT_LENGTH_MAX = 300
const DISK_USERS_MAX = 500
const FAILURE_LENGTH_MAX = 1_000
/** Number of heartbeat periods after which a node's report expires. */
const PERIODS_KEPT = 4

/** The last report of each node that has something to report, in the leader's memory. */
export class NodeReportCache {
  readonly #clock: Clock
  readonly #reports = new Map<string, { readonly report: NodeReport; readonly atMs: number }>()
  #watched: readonly string[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get isEmpty(): boolean {
    return this.#reports.size === 0 && this.#watched.length === 0
  }

  /**
   * Records the report of a heartbeat.
   * @param nowMs the time by the node's clock
   * @returns the services with many failed or slow requests on some node. All nodes report them, for the overall rate.
   */
  exchange(nodeId: string, sent: NodeReport | undefined, nowMs?: number): readonly string[] {
    const report = withOffset(sent, nowMs === undefined ? 0 : Math.round(nowMs - this.#clock.nowMs()))
    if (report === undefined) this.#reports.delete(nodeId)
    else {
      const responses = report.responses.slice(0, RESPONSE_COUNTS_MAX)
      const bounded = { ...report, responses, backupFailure: report.backupFailure.slice(0, FAILURE_LENGTH_MAX) }
      this.#reports.set(nodeId, {
        report: withBoundedDisks(withBoundedShortages(bounded)),
        atMs: this.#clock.monotonicMs(),
      })
    }
    return this.#watched
  }

  /**
   * Sums the nodes' HTTP response counts, and chooses the services to watch.
   * @param failing services that stay watched, since only successful responses show that their trouble is over
   */
  read(
    heartbeatPeriodMs: number,
    failing: readonly string[],
  ): {
    readonly responses: readonly ResponseCount[]
    /** The latest reports, by node id. */
    readonly reports: ReadonlyMap<string, NodeReport>
  } {
    const sums = new Map(failing.map((service): [string, ResponseCount] => [service, { service, total: 0, errors: 0 }]))
    const suspects = new Set(failing)
    const reports = new Map<string, NodeReport>()
    for (const [nodeId, { report, atMs }] of this.#reports) {
      if (this.#clock.monotonicMs() - atMs > PERIODS_KEPT * heartbeatPeriodMs) {
        this.#reports.delete(nodeId)
        continue
      }
      reports.set(nodeId, report)
      for (const count of report.responses) {
        const { total = 0, errors = 0, unanswered = 0, usuallyQuick = 0, slowed = 0 } = sums.get(count.service) ?? {}
        sums.set(count.service, {
          ...count,
          total: total + count.total,
          errors: errors + count.errors,
          unanswered: unanswered + (count.unanswered ?? 0),
          usuallyQuick: usuallyQuick + (count.usuallyQuick ?? 0),
          slowed: slowed + (count.slowed ?? 0),
        })
        if (hasManyFailures(count) || hasManySlowed(count)) suspects.add(count.service)
      }
    }
    const responses = [...sums.values()]
      .filter(({ service }) => suspects.has(service))
      .sort((a, b) => failuresOf(b) - failuresOf(a))
      .slice(0, RESPONSE_COUNTS_MAX)
    this.#watched = responses.map(({ service }) => service)
    return { responses, reports }
  }
}

/** A small offset is left out, so that a calm node has no report. */
function withOffset(report: NodeReport | undefined, aheadMs: number): NodeReport | undefined {
  if (Math.abs(aheadMs) <= OFFSET_MAX_MS) return report
  return { ...(report ?? make('NodeReport', {})), clock: { jumpMs: report?.clock?.jumpMs ?? 0, aheadMs } }
}

function withBoundedShortages(report: NodeReport): NodeReport {
  if (report.shortages === undefined) return report
  const name = (text: string): string => printableLine(text.slice(0, NAME_LENGTH_MAX))
  const { kills, throttledServiceIds, isSaturated, busiest } = report.shortages
  const shortages = {
    kills: kills.slice(0, SHORTAGES_MAX).map(kill => ({ ...kill, largestUser: name(kill.largestUser) })),
    throttledServiceIds: throttledServiceIds.slice(0, SHORTAGES_MAX),
    isSaturated,
    busiest: name(busiest),
  }
  return { ...report, shortages }
}

function withBoundedDisks(report: NodeReport): NodeReport {
  if (report.taskDisks === undefined) return report
  const shortages = report.taskDisks.shortages.slice(0, TASK_DISKS_MAX).map(disk => ({
    ...disk,
    mountPoint: printableLine(disk.mountPoint.slice(0, MOUNT_POINT_LENGTH_MAX)),
    users: disk.users.slice(0, DISK_USERS_MAX).map(name => name.slice(0, NAME_LENGTH_MAX)),
  }))
  return { ...report, taskDisks: { shortages } }
}
