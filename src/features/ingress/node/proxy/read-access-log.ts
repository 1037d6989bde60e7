import { UNANSWERED_AFTER_MS, UPLOAD_BYTES_MIN } from '../../../../api/swarm/response-times.ts'
import type { Clock } from '../../../../base/clock.ts'
import { matchesStatus, TRAFFIC_WINDOW_MINUTES, type AccessLogEntry } from '../../model.ts'
import type { AccessLogFiles, LogLine, LogPosition } from './access-log-files.ts'
import type { RawAccessLogLine } from './access-log.ts'
import type { TaskAddressHistory } from './task-names.ts'

const BATCH_SIZE = 1_000
const POLL_INTERVAL_MS = 200
const INVALID_REQUEST_TEXT = 'the request is not valid HTTP, or its headers are too large'
/** Interval of empty batches while following the log, so that the reader can tell an idle node from a dead node. */
const HEARTBEAT_MS = 2_000

/** Meaning of the first letter of HAProxy's termination state: who ended the request. */
const TERMINATION_CAUSES: Readonly<Record<string, string>> = {
  C: 'the client closed the connection',
  c: 'the client timed out',
  S: 'the task closed the connection',
  s: 'the task timed out',
  P: 'the proxy ended the request',
  L: 'the proxy answered',
  R: 'the proxy ran out of memory, sockets or ports',
  I: 'the proxy had an internal error',
  D: 'the task was taken out of the rotation',
  K: 'the proxy was stopped',
}

/** Meaning of the second letter of HAProxy's termination state: how far the request got. */
const TERMINATION_PHASES: Readonly<Record<string, string>> = {
  R: 'before the request was complete',
  Q: 'while the request waited for a task',
  C: 'while the proxy connected to a task',
  H: 'before the response began',
  D: 'during the transfer',
  L: 'during the last bytes of the response',
}

const STATE_TEXTS: Readonly<Record<string, string>> = {
  '--': '',
  LR: 'answered by the proxy',
  PR: 'refused by the proxy',
  PH: 'the response of the task is not valid HTTP, or its headers are too large',
  SC: 'the task refused the connection, or its TLS handshake failed',
  sC: 'the connection to the task timed out',
}

const TERMINATION_BY_HTTP_STATUS: Readonly<Record<number, string>> = { 502: 'SH', 504: 'sH' }

const MINUTE_MS = 60_000
/** Number of log files kept (agent/monitor/access-log.c). With this many, older files have been rotated away. */
const ROTATED_LOG_FILES_MAX = 8

export interface LogFilter {
  /** A host name, `*.example.com` for all names one level below, or the name of a service; empty: all. */
  readonly target: string
  /** Status patterns such as `404` and `5xx`; empty matches all. */
  readonly statuses: readonly string[]
  /** Only requests to these services; absent: all. */
  readonly services?: readonly string[] | undefined
  readonly sinceMs?: number | undefined
  readonly untilMs?: number | undefined
}

/** A batch of access log entries that a node sends to a manager. */
export interface NodeLogBatch {
  readonly entries: readonly Omit<AccessLogEntry, 'Node'>[]
  /** The log position from which to resume. */
  readonly position: LogPosition
  /** Number of requests that were not logged. */
  readonly dropped: number
  /** Whether lines were rotated away before they could be read. */
  readonly hasGap?: boolean
}

interface LogSources {
  readonly files: AccessLogFiles
  readonly names: Pick<TaskAddressHistory, 'find'>
  readonly clock: Clock
}

/** Reads the last matching requests, newest first. Yields at least one batch. */
export async function* lastRequests(
  { files, names }: LogSources,
  filter: LogFilter,
  tail: number,
): AsyncIterable<NodeLogBatch> {
  let position: LogPosition | undefined
  let left = tail
  for await (const { lines, end } of files.backwards()) {
    position ??= end
    const { entries, dropped } = filterEntries(lines, filter, names)
    const newest = entries.reverse().slice(0, left)
    left -= newest.length
    yield* inBatches({ entries: newest, position, dropped })
    if (left === 0 || (lines[0]?.at ?? Infinity) < (filter.sinceMs ?? 0)) return
  }
  if (position === undefined) yield { entries: [], position: { file: 0, offset: 0 }, dropped: 0 }
}

/** Matching requests after a position, the oldest first, until the signal aborts. */
export async function* followRequests(
  { files, names, clock }: LogSources,
  filter: LogFilter,
  from: LogPosition,
  signal: AbortSignal,
): AsyncIterable<NodeLogBatch> {
  let position = from
  let sentMs = -Infinity
  for (;;) {
    for await (const { lines, end, hasGap } of files.after(position)) {
      const part = { ...filterEntries(lines, filter, names), position: end, hasGap }
      if (part.entries.length > 0 || part.dropped > 0 || hasGap) {
        sentMs = clock.monotonicMs()
        yield* inBatches(part, position)
      }
      position = end
    }
    if (clock.monotonicMs() - sentMs >= HEARTBEAT_MS) {
      sentMs = clock.monotonicMs()
      yield { entries: [], position, dropped: 0 }
    }
    await clock.sleep(POLL_INTERVAL_MS, signal)
  }
}

/**
 * Splits a large batch.
 * @param before the resume position of all batches but the last, so that resuming repeats entries and loses none
 */
function* inBatches(whole: NodeLogBatch, before = whole.position): Iterable<NodeLogBatch> {
  let at = 0
  for (; at + BATCH_SIZE < whole.entries.length; at += BATCH_SIZE)
    yield { entries: whole.entries.slice(at, at + BATCH_SIZE), position: before, dropped: 0 }
  yield { ...whole, entries: whole.entries.slice(at) }
}

function filterEntries(
  lines: readonly LogLine[],
  { target, statuses, services, sinceMs = 0, untilMs = Infinity }: LogFilter,
  names: LogSources['names'],
): { readonly entries: Omit<AccessLogEntry, 'Node'>[]; readonly dropped: number } {
  const entries: Omit<AccessLogEntry, 'Node'>[] = []
  const host = target.toLowerCase().replace(/\.$/, '')
  const visible = services && new Set(services)
  let dropped = 0
  for (const line of lines) {
    if (line.at < sinceMs || line.at > untilMs) continue
    if ('dropped' in line) dropped += line.dropped
    else if (statuses.length === 0 || statuses.some(status => matchesStatus(status, statusOf(line)))) {
      const entry = toLogEntry(line, names)
      if (visible?.has(entry.Service) === false) continue
      if (target === '' || entry.Service === target || matchesHost(host, entry.Host)) entries.push(entry)
    }
  }
  return { entries, dropped }
}

function matchesHost(wanted: string, host: string): boolean {
  return wanted === (wanted.startsWith('*') ? host.replace(/^[^.]+/, '*') : host)
}

function toLogEntry(line: RawAccessLogLine, names: LogSources['names']): Omit<AccessLogEntry, 'Node'> {
  const server = dashToEmpty(line.via) || line.task
  const address = taskAddressOf(line)
  const task = names.find(address, line.at - line.ms)
  return {
    Time: new Date(line.at).toISOString(),
    Client: dashToEmpty(line.client),
    Method: dashToEmpty(line.method),
    Host: dashToEmpty(line.host),
    Path: dashToEmpty(line.path),
    Status: statusOf(line),
    Bytes: line.bytes,
    DurationMs: Math.max(0, line.ms),
    // Prefer the task's service: a backend shared by several services is named after the first.
    Service: task?.service ?? /^(.+):/.exec(line.route)?.[1] ?? '',
    Task: task?.name ?? '',
    TaskAddr: address === '' ? '' : server,
    Retries: Number(line.retries) || 0,
    TerminationState: line.end,
    Reason: terminationReason(line, address !== ''),
  }
}

/** Address of the task that responded or was tried last; empty if there was none. */
export function taskAddressOf({ via, task }: Pick<RawAccessLogLine, 'via' | 'task'>): string {
  return /^(.*[.:].*):\d+$/.exec(dashToEmpty(via) || task)?.[1] ?? ''
}

function terminationReason({ cause, end, method, status }: RawAccessLogLine, hasTask: boolean): string {
  if (cause === 'auth') return 'the authentication service does not answer'
  return end === 'PR' && method === '-' ? INVALID_REQUEST_TEXT : terminationText(end, status, hasTask)
}

function dashToEmpty(text: string): string {
  return text === '-' ? '' : text
}

/** The status that the client received, or 0 for none. HAProxy itself logs 400 or 503 for a disconnected client. */
export function statusOf({ status, end }: RawAccessLogLine): number {
  return /^C[QCH]/.test(end) ? 0 : Math.max(0, status)
}

/** Whether the visitor left after waiting for a response. agent/monitor/request-counts.c has the same rule. */
function isUnanswered(line: RawAccessLogLine): boolean {
  const [probe, requestMs = 0, , uploadBytes = 0] = line.counts ?? []
  const hasWaited = line.ms - Math.max(0, requestMs) >= UNANSWERED_AFTER_MS
  return statusOf(line) === 0 && hasWaited && probe !== '1' && uploadBytes < UPLOAD_BYTES_MIN
}

/** HAProxy's termination state (section 8.5 of its configuration manual) in words; empty for the normal end. */
function terminationText(state: string, status: number, hasTask: boolean): string {
  // The relay (the backup server) and no-answer.lua mask the real state, so infer it from the status.
  const isHidden = hasTask ? state.startsWith('L') : state === '--' || state === 'SC'
  const [cause = '', phase = ''] = (isHidden ? TERMINATION_BY_HTTP_STATUS[status] : undefined) ?? state
  if (isHidden && status === 503) return 'no task is running or accepts connections'
  return (
    STATE_TEXTS[cause + phase] ??
    `${TERMINATION_CAUSES[cause] ?? `ended in state ${state}`} ${TERMINATION_PHASES[phase] ?? ''}`.trim()
  )
}

/** A backend's counts for one minute. `age` 0 is the last 60 s; it is relative because node clocks may differ. */
type MinuteCounts = readonly [
  age: number,
  requests: number,
  clientErrors: number,
  serverErrors: number,
  unanswered?: number,
]

export interface NodeTraffic {
  /** Counts by backend name. Minutes without requests are omitted. */
  readonly backends: Readonly<Record<string, readonly MinuteCounts[]>>
  /** How far back the log is complete; absent if it covers the whole hour. */
  readonly completeForMs?: number
}

/** Counts the last hour of the access log, which unlike HAProxy's counters outlasts reloads. */
export async function countRequests(files: Pick<AccessLogFiles, 'backwards'>, nowMs: number): Promise<NodeTraffic> {
  const sinceMs = nowMs - TRAFFIC_WINDOW_MINUTES * MINUTE_MS
  type Counts = [number, number, number, number, number]
  const backends = new Map<string, Map<number, Counts>>()
  let [droppedMs, beganMs, count] = [0, 0, 0]
  for await (const { lines, end } of files.backwards()) {
    for (const line of lines) {
      if (line.at <= sinceMs) continue
      if ('dropped' in line) droppedMs = Math.max(droppedMs, line.at)
      // Only backends of routes have a colon in their names.
      else if (line.route.includes(':')) {
        const age = Math.max(0, Math.floor((nowMs - line.at) / MINUTE_MS))
        const minutes = backends.get(line.route) ?? new Map<number, Counts>()
        const counts = minutes.get(age) ?? [age, 0, 0, 0, 0]
        backends.set(line.route, minutes.set(age, counts))
        const status = statusOf(line)
        counts[1]++
        if (status >= 400) counts[status < 500 ? 2 : 3]++
        if (isUnanswered(line)) counts[4]++
      }
    }
    // A log file's number is its creation time.
    beganMs = end.file
    count++
    if (beganMs <= sinceMs) break
  }
  const gapMs = Math.max(droppedMs, count < ROTATED_LOG_FILES_MAX ? 0 : beganMs)
  return {
    backends: Object.fromEntries([...backends].map(([name, minutes]) => [name, [...minutes.values()]])),
    ...(gapMs > sinceMs && { completeForMs: Math.max(0, nowMs - gapMs) }),
  }
}
