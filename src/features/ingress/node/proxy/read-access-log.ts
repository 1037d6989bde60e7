import { matchesStatus, type AccessLogEntry } from '../../model/ingress-log-json.ts'
import type { Clock } from '../../../../base/clock.ts'
import type { AccessLogFiles, LogLine, LogPosition } from './access-log-files.ts'
import type { LoggedRequest } from './access-log.ts'
import type { TaskNames } from './task-names.ts'
import { terminationText } from './termination-state.ts'

const ENTRIES_AT_ONCE = 1_000
const FOLLOW_MS = 200
const UNREADABLE = 'the request is not valid HTTP, or its headers are too large'
/** A follower gets a part at least this often, so that it can tell a quiet node from a lost one. */
const QUIET_MS = 2_000

export interface LogFilter {
  /** A host name, `*.example.com` for all names one level below, or the name of a service; empty: all. */
  readonly target: string
  /** Such as `404` and `5xx`; empty: all. */
  readonly statuses: readonly string[]
  readonly sinceMs?: number | undefined
  readonly untilMs?: number | undefined
}

/** What a node sends of its log. */
export interface NodeLogPart {
  readonly entries: readonly Omit<AccessLogEntry, 'Node'>[]
  /** Where following goes on. */
  readonly position: LogPosition
  /** Number of requests that were not logged. */
  readonly dropped: number
  /** Lines were removed before the follower had them. */
  readonly hasGap?: boolean
}

export interface LogSources {
  readonly files: AccessLogFiles
  readonly names: Pick<TaskNames, 'find'>
  readonly clock: Clock
}

/** The last matching requests, the newest first. Yields at least one part. */
export async function* lastRequests(
  { files, names }: LogSources,
  filter: LogFilter,
  tail: number,
): AsyncIterable<NodeLogPart> {
  let position: LogPosition | undefined
  let left = tail
  for await (const { lines, end } of files.backwards()) {
    position ??= end
    const { entries, dropped } = select(lines, filter, names)
    const newest = entries.reverse().slice(0, left)
    left -= newest.length
    yield* inParts({ entries: newest, position, dropped })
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
): AsyncIterable<NodeLogPart> {
  let position = from
  let sentMs = -Infinity
  for (;;) {
    for await (const { lines, end, hasGap } of files.after(position)) {
      const part = { ...select(lines, filter, names), position: end, hasGap }
      if (part.entries.length > 0 || part.dropped > 0 || hasGap) {
        sentMs = clock.monotonicMs()
        yield* inParts(part, position)
      }
      position = end
    }
    if (clock.monotonicMs() - sentMs >= QUIET_MS) {
      sentMs = clock.monotonicMs()
      yield { entries: [], position, dropped: 0 }
    }
    await clock.sleep(FOLLOW_MS, signal)
  }
}

/** @param before the position of all parts but the last: a follower that resumes there gets some twice, but all */
function* inParts(whole: NodeLogPart, before = whole.position): Iterable<NodeLogPart> {
  let at = 0
  for (; at + ENTRIES_AT_ONCE < whole.entries.length; at += ENTRIES_AT_ONCE)
    yield { entries: whole.entries.slice(at, at + ENTRIES_AT_ONCE), position: before, dropped: 0 }
  yield { ...whole, entries: whole.entries.slice(at) }
}

function select(
  lines: readonly LogLine[],
  { target, statuses, sinceMs = 0, untilMs = Infinity }: LogFilter,
  names: LogSources['names'],
): { readonly entries: Omit<AccessLogEntry, 'Node'>[]; readonly dropped: number } {
  const entries: Omit<AccessLogEntry, 'Node'>[] = []
  const host = target.toLowerCase().replace(/\.$/, '')
  let dropped = 0
  for (const line of lines) {
    if (line.at < sinceMs || line.at > untilMs) continue
    if ('dropped' in line) dropped += line.dropped
    else if (statuses.length === 0 || statuses.some(status => matchesStatus(status, statusOf(line)))) {
      const entry = entryOf(line, names)
      if (target === '' || entry.Service === target || isHost(host, entry.Host)) entries.push(entry)
    }
  }
  return { entries, dropped }
}

function isHost(wanted: string, host: string): boolean {
  return wanted === (wanted.startsWith('*') ? host.replace(/^[^.]+/, '*') : host)
}

function entryOf(line: LoggedRequest, names: LogSources['names']): Omit<AccessLogEntry, 'Node'> {
  const server = known(line.via) || line.task
  const address = taskAddressOf(line)
  const task = names.find(address, line.at - line.ms)
  return {
    Time: new Date(line.at).toISOString(),
    Client: known(line.client),
    Method: known(line.method),
    Host: known(line.host),
    Path: known(line.path),
    Status: statusOf(line),
    Bytes: line.bytes,
    DurationMs: Math.max(0, line.ms),
    // A backend that services share has the name of the first.
    Service: task?.service ?? /^(.+):/.exec(line.route)?.[1] ?? '',
    Task: task?.name ?? '',
    TaskAddr: address === '' ? '' : server,
    Retries: Number(line.retries) || 0,
    TerminationState: line.end,
    Reason: reasonOf(line, address !== ''),
  }
}

/** Of the task that answered or was tried last; empty if there was none. */
export function taskAddressOf({ via, task }: LoggedRequest): string {
  return /^(.*[.:].*):\d+$/.exec(known(via) || task)?.[1] ?? ''
}

function reasonOf({ cause, end, method, status }: LoggedRequest, hasTask: boolean): string {
  if (cause === 'auth') return 'the authentication service does not answer'
  return end === 'PR' && method === '-' ? UNREADABLE : terminationText(end, status, hasTask)
}

function known(text: string): string {
  return text === '-' ? '' : text
}

/** 0 if the client got no response. HAProxy logs 400 or 503 for one that has left. */
export function statusOf({ status, end }: LoggedRequest): number {
  return /^C[QCH]/.test(end) ? 0 : Math.max(0, status)
}
