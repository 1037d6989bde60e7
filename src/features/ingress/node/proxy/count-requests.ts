import { TRAFFIC_MINUTES } from '../../model/ingress-traffic-json.ts'
import type { AccessLogFiles } from './access-log-files.ts'
import { statusOf } from './read-access-log.ts'

const MINUTE_MS = 60_000
/** With so many files, the keeper has removed earlier ones (agent/monitor/access-log.c). */
const FILES_MAX = 8

/** One minute of a backend. `age` 0 is the last 60 s: the clocks of nodes may differ. */
export type MinuteCounts = readonly [age: number, requests: number, clientErrors: number, serverErrors: number]

export interface NodeTraffic {
  /** By the name of the backend; only minutes with requests. */
  readonly backends: Readonly<Record<string, readonly MinuteCounts[]>>
  /** The log has all requests of this time; absent: of the whole hour. */
  readonly completeForMs?: number
}

/** Counts the last hour of the access log, which unlike HAProxy's counters outlasts reloads. */
export async function countRequests(files: Pick<AccessLogFiles, 'backwards'>, nowMs: number): Promise<NodeTraffic> {
  const sinceMs = nowMs - TRAFFIC_MINUTES * MINUTE_MS
  const backends = new Map<string, Map<number, [number, number, number, number]>>()
  let [droppedMs, beganMs, count] = [0, 0, 0]
  for await (const { lines, end } of files.backwards()) {
    for (const line of lines) {
      if (line.at <= sinceMs) continue
      if ('dropped' in line) droppedMs = Math.max(droppedMs, line.at)
      // Only backends of routes have a colon in their names.
      else if (line.route.includes(':')) {
        const age = Math.max(0, Math.floor((nowMs - line.at) / MINUTE_MS))
        const minutes = backends.get(line.route) ?? new Map<number, [number, number, number, number]>()
        const counts = minutes.get(age) ?? [age, 0, 0, 0]
        backends.set(line.route, minutes.set(age, counts))
        const status = statusOf(line)
        counts[1]++
        if (status >= 400) counts[status < 500 ? 2 : 3]++
      }
    }
    // A file's number is the time at which it began.
    beganMs = end.file
    count++
    if (beganMs <= sinceMs) break
  }
  const gapMs = Math.max(droppedMs, count < FILES_MAX ? 0 : beganMs)
  return {
    backends: Object.fromEntries([...backends].map(([name, minutes]) => [name, [...minutes.values()]])),
    ...(gapMs > sinceMs && { completeForMs: Math.max(0, nowMs - gapMs) }),
  }
}
