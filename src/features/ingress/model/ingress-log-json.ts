/** Shoal extension: a line of the response of GET /shoal/ingress/logs. */
export interface AccessLogMessage {
  /** Oldest first. */
  readonly Entries?: readonly AccessLogEntry[]
  readonly Warning?: AccessLogWarning
}

/** Requests are missing from the response. */
export interface AccessLogWarning {
  readonly Message: string
  /** Host name of a node whose log cannot be read. */
  readonly UnreadNode?: string
}

/** A request. Texts that are not known are empty. */
export interface AccessLogEntry {
  /** When it ended, by the node's clock: RFC 3339 in UTC, with milliseconds. */
  readonly Time: string
  readonly Node: string
  readonly Client: string
  readonly Method: string
  readonly Host: string
  /** Without the query. */
  readonly Path: string
  /** 0: the client got no response. */
  readonly Status: number
  /** Of the response, with its headers. */
  readonly Bytes: number
  readonly DurationMs: number
  readonly Service: string
  /** Name and address of the task that was tried last. */
  readonly Task: string
  readonly TaskAddr: string
  readonly Retries: number
  /** HAProxy's two letters. */
  readonly TerminationState: string
  /** The same in words; empty if a task has answered and the client got all of it. */
  readonly Reason: string
}

export const LOG_TAIL_MAX = 100_000

/** Whether this is a status such as `404`, a class such as `5xx`, or `0` for no response. */
export function isStatusPattern(text: string): boolean {
  return /^(?:0|[1-5](?:xx|\d\d))$/.test(text)
}

export function matchesStatus(pattern: string, status: number): boolean {
  return pattern === String(status) || pattern === `${Math.floor(status / 100)}xx`
}
