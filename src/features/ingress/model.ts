export const TRAFFIC_MINUTES = 60

/** Shoal extension: response of GET /shoal/ingress. */
export interface HttpIngress {
  readonly IsOn: boolean
  /** URL of the ACME directory from which certificates are ordered; empty: none are. */
  readonly Authority: string
  /** While the ingress is off: those that it would serve. */
  readonly Routes: readonly IngressRoute[]
  /** Of the authority, without their data. */
  readonly Certificates: readonly IngressCertificate[]
  readonly Nodes: readonly IngressNode[]
  readonly Problems: readonly IngressProblem[]
}

export interface IngressRoute {
  readonly Host: string
  readonly Path: string
  /** The path alone, nothing below it. */
  readonly IsExact: boolean
  readonly Service: string
  readonly Port: number
  readonly Protocol: string
  /** `auto`: a certificate of the authority; `off`; or `secret:NAME`. */
  readonly TLS: string
  readonly Redirect: boolean
  /** Names of the middlewares in effect. */
  readonly Middlewares: readonly string[]
  readonly RunningTasks: number
  readonly DesiredTasks: number
  readonly State: IngressState
}

export type IngressState =
  | 'ready'
  /** Ready, and shows its maintenance page. */
  | 'maintenance'
  | 'off'
  | 'closed'
  | 'conflict'
  /** The other service of a takeover serves it. */
  | 'standby'
  | 'no task'
  /** The tasks refuse connections. Only with `connect=1`, and in a check. */
  | 'port closed'
  | 'no secret'
  | 'no certificate'
  | 'ordering'
  | 'refused'
  | 'limited'
  | 'expired'
  | 'not yet valid'

export interface IngressCertificate {
  readonly Host: string
  /** Absent: none was issued yet. */
  readonly NotBefore?: string
  readonly NotAfter?: string
  /** When its renewal is due; absent while orders fail. */
  readonly RenewAt?: string
  /** Orders that failed since the last certificate, the authority's last message, and the time of the next order. */
  readonly Failures: number
  readonly Error: string
  /** Absent after a failure: that order is under way. */
  readonly NextTry?: string
  /** Kind of the last failure, such as `limit`; absent: the validation failed, or unknown. */
  readonly Cause?: string
}

export interface IngressNode {
  readonly Hostname: string
  readonly Addr: string
  readonly State: string
  /** Why it does not serve; empty: it does. */
  readonly Problem: string
}

export interface IngressProblem {
  /** A `hint` leaves names answering. */
  readonly Level: 'error' | 'hint'
  readonly Message: string
  readonly Remedy: string
  /** Absent: all of them, or names that cannot be read. */
  readonly Hosts?: readonly string[]
  /** The service whose labels are the cause. */
  readonly Service?: string
}

/** Shoal extension: response of POST /shoal/ingress/check. `Problems` includes those that the requests have shown. */
export interface IngressCheck extends HttpIngress {
  readonly Answers: readonly IngressAnswer[]
}

/** What a node got when it sent a GET for a route to its own proxy. */
export interface IngressAnswer {
  readonly Node: string
  readonly URL: string
  readonly Service: string
  /** 0: no response came, and `Error` says why. */
  readonly Status: number
  readonly Error: string
  readonly IsTimeout: boolean
  /** Until the headers of the response. */
  readonly DurationMs: number
  /** Name of the task that has answered; empty: the proxy has. */
  readonly Task: string
  /** The beginning of an error message of the proxy. */
  readonly Message: string
  readonly Certificate?: ServedCertificate | undefined
  readonly Redirects?: FollowedRedirects | undefined
  /** Number of tasks to which the node has also connected directly. */
  readonly TasksTried: number
  readonly FaultyTasks: readonly FaultyTask[]
}

export interface ServedCertificate {
  readonly Issuer: string
  readonly NotAfter: string
  readonly CoversHost: boolean
  /** By the root certificates of the node. */
  readonly IsTrusted: boolean
}

export interface FollowedRedirects {
  /** Without queries. Only those to the names that are checked are followed, at the node's own proxy. */
  readonly URLs: readonly string[]
  /** Of the last URL; 0: it was not requested, or gave no response. */
  readonly Status: number
  readonly IsLoop: boolean
}

export interface FaultyTask {
  readonly Name: string
  readonly NodeID: string
  /** `unreachable`: no connection in time; `mute`: no reply in any protocol; else the protocol that it speaks. */
  readonly Fault: 'refuses' | 'unreachable' | 'mute' | 'http' | 'https' | 'h2c'
}

/** The routes that serve a host name: its own, else those of a wildcard. */
export function routesOfHost(routes: readonly IngressRoute[], host: string): readonly IngressRoute[] {
  const wanted = host.toLowerCase().replace(/\.$/, '')
  const routesFor = (name: string): readonly IngressRoute[] => routes.filter(({ Host }) => Host === name)
  const own = routesFor(wanted)
  return own.length === 0 ? routesFor(wanted.replace(/^[^.]+/, '*')) : own
}

/** How the proxy's answer begins when the service of `forward-auth` gives none. */
export const AUTH_UNAVAILABLE_TEXT = 'The authentication service does not answer.'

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

/** Shoal extension: response of GET /shoal/ingress/traffic. The last hour, from the access logs of all nodes. */
export interface IngressTraffic {
  /** Those that had requests. Services that share a route have one entry. */
  readonly Routes: readonly RouteTraffic[]
  /** The log of a busy node lacks requests before this time, in RFC 3339. */
  readonly CompleteSince?: string
  /** Host names of the nodes whose requests are missing. */
  readonly UnreadNodes: readonly string[]
}

/** Each list has a number for each minute, the oldest first. */
export interface RouteTraffic {
  readonly Host: string
  readonly Path: string
  readonly IsExact: boolean
  readonly Requests: readonly number[]
  /** Status 4xx. */
  readonly ClientErrors: readonly number[]
  /** Status 5xx, of tasks and of the proxy. */
  readonly ServerErrors: readonly number[]
}

/** The same for a route and its traffic. */
export function trafficKey({ Host, Path, IsExact }: Pick<RouteTraffic, 'Host' | 'Path' | 'IsExact'>): string {
  return `${IsExact ? '=' : ''}${Host}${Path}`
}
