export const TRAFFIC_WINDOW_MINUTES = 60

/** Shoal extension: response of GET /shoal/ingress. */
export interface IngressStatus {
  readonly IsOn: boolean
  /** URL of the ACME directory from which certificates are ordered; empty: none are. */
  readonly Authority: string
  /** All routes, listed even while the ingress is off. */
  readonly Routes: readonly IngressRoute[]
  /** Status of the ACME certificates, without PEM data. */
  readonly Certificates: readonly CertificateStatusJson[]
  readonly Nodes: readonly IngressNode[]
  readonly Problems: readonly IngressProblem[]
}

export interface IngressRoute {
  readonly Host: string
  readonly Path: string
  /** Whether the path must match exactly, rather than as a prefix. */
  readonly IsExact: boolean
  readonly Service: string
  readonly Port: number
  readonly Protocol: string
  /** TLS mode: `auto` (an ACME certificate), `off`, or `secret:NAME`. */
  readonly TLS: string
  readonly Redirect: boolean
  /** Names of the middlewares in effect. */
  readonly Middlewares: readonly string[]
  readonly RunningTasks: number
  readonly DesiredTasks: number
  readonly State: IngressRouteState
}

export type IngressRouteState =
  | 'ready'
  /** Ready, and shows its maintenance page. */
  | 'maintenance'
  | 'off'
  /** Nodes keep the route closed, or no node serves the ingress. */
  | 'closed'
  | 'conflict'
  /** The route is being moved between two services, and the other service serves it now. */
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

export interface CertificateStatusJson {
  readonly Host: string
  /** Start of the validity period; absent if no certificate has been issued yet. */
  readonly NotBefore?: string
  readonly NotAfter?: string
  /** When the certificate will be renewed; absent while orders fail. */
  readonly RenewAt?: string
  /** Number of failed orders since the last issued certificate. `Error` is the CA's last message. */
  readonly Failures: number
  readonly Error: string
  /** Time of the next retry after a failure; absent while that retry is running. */
  readonly NextTry?: string
  /** Kind of the last failure, such as `limit`; absent: the validation failed, or unknown. */
  readonly Cause?: string
}

export interface IngressNode {
  readonly Hostname: string
  readonly Addr: string
  readonly State: string
  /** Why the node does not serve the ingress; empty if the node is healthy. */
  readonly Problem: string
}

export interface IngressProblem {
  /** Severity. With a `hint`, requests are still served. */
  readonly Level: 'error' | 'hint'
  readonly Message: string
  readonly Remedy: string
  /** The affected host names; absent if all are affected, or if invalid labels hide the names. */
  readonly Hosts?: readonly string[]
  /** The service whose labels are the cause. */
  readonly Service?: string
}

/** Shoal extension: response of POST /shoal/ingress/check. `Problems` includes the problems that probes found. */
export interface IngressCheckReport extends IngressStatus {
  readonly Answers: readonly IngressProbeResult[]
}

/** The result of a probe: a GET for one route, sent by a node to its local proxy. */
export interface IngressProbeResult {
  readonly Node: string
  readonly URL: string
  readonly Service: string
  /** HTTP status; 0 if there was no response, in which case `Error` says why. */
  readonly Status: number
  readonly Error: string
  readonly IsTimeout: boolean
  /** Time until the response headers arrived. */
  readonly DurationMs: number
  /** Name of the task that responded; empty if the proxy itself responded. */
  readonly Task: string
  /** The beginning of an error message of the proxy. */
  readonly Message: string
  readonly Certificate?: CertificateCheckResult | undefined
  readonly Redirects?: FollowedRedirects | undefined
  /** Number of tasks to which the node has also connected directly. */
  readonly TasksTried: number
  readonly FaultyTasks: readonly FaultyTask[]
}

export interface CertificateCheckResult {
  readonly Issuer: string
  readonly NotAfter: string
  readonly CoversHost: boolean
  /** Whether the node's root certificates trust the certificate. */
  readonly IsTrusted: boolean
}

export interface FollowedRedirects {
  /** Redirect targets, without queries. Only redirects to the checked hosts are followed, through the local proxy. */
  readonly URLs: readonly string[]
  /** HTTP status of the last URL; 0 if it was not requested or did not respond. */
  readonly Status: number
  readonly IsLoop: boolean
}

export interface FaultyTask {
  readonly Name: string
  readonly NodeID: string
  /** `unreachable`: connecting timed out. `mute`: no reply in any protocol. A protocol: what the task really speaks. */
  readonly Fault: 'refuses' | 'unreachable' | 'mute' | 'http' | 'https' | 'h2c'
}

/** The routes that serve a host name: exact matches, or else the routes of a matching wildcard. */
export function routesOfHost(routes: readonly IngressRoute[], host: string): readonly IngressRoute[] {
  const wanted = host.toLowerCase().replace(/\.$/, '')
  const routesFor = (name: string): readonly IngressRoute[] => routes.filter(({ Host }) => Host === name)
  const own = routesFor(wanted)
  return own.length === 0 ? routesFor(wanted.replace(/^[^.]+/, '*')) : own
}

/** Start of the proxy's error message when the `forward-auth` service does not respond. */
export const AUTH_UNAVAILABLE_TEXT = 'The authentication service does not answer.'

/** Shoal extension: one streamed message of GET /shoal/ingress/logs, with log entries or a warning. */
export interface AccessLogMessage {
  /** Log entries, oldest first. */
  readonly Entries?: readonly AccessLogEntry[]
  readonly Warning?: AccessLogWarning
}

/** A warning that the returned log is incomplete. */
export interface AccessLogWarning {
  readonly Message: string
  /** Host name of a node whose log cannot be read. */
  readonly UnreadNode?: string
}

/** One request in the access log. Unknown string fields are empty. */
export interface AccessLogEntry {
  /** When the request finished, by the node's clock: RFC 3339 in UTC, with milliseconds. */
  readonly Time: string
  readonly Node: string
  /** The visitor's address, which only admins get. */
  readonly Client: string
  readonly Method: string
  readonly Host: string
  /** Request path, without the query string. */
  readonly Path: string
  /** HTTP status; 0 if the client got no response. */
  readonly Status: number
  /** Response size, including headers. */
  readonly Bytes: number
  readonly DurationMs: number
  readonly Service: string
  /** Name and address of the task that was tried last. */
  readonly Task: string
  readonly TaskAddr: string
  readonly Retries: number
  /** HAProxy's two-letter termination state. */
  readonly TerminationState: string
  /** The termination state in words; empty if the client received a task's complete response. */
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
  /** The routes that received requests. Services that share a route have one entry. */
  readonly Routes: readonly RouteTraffic[]
  /** The log of a busy node lacks requests before this time, in RFC 3339. */
  readonly CompleteSince?: string
  /** Host names of the nodes whose requests are missing. */
  readonly UnreadNodes: readonly string[]
}

/** Request counts of one route. Each array has one count per minute, oldest first. */
export interface RouteTraffic {
  readonly Host: string
  readonly Path: string
  readonly IsExact: boolean
  readonly Requests: readonly number[]
  /** Responses with status 4xx. */
  readonly ClientErrors: readonly number[]
  /** Responses with status 5xx, from tasks or from the proxy. */
  readonly ServerErrors: readonly number[]
  /** Requests whose visitor left after waiting for a second or more. Absent before Shoal 0.5.0. */
  readonly Unanswered?: readonly number[]
}

/** The key that matches a route with its traffic counts. */
export function trafficKey({ Host, Path, IsExact }: Pick<RouteTraffic, 'Host' | 'Path' | 'IsExact'>): string {
  return `${IsExact ? '=' : ''}${Host}${Path}`
}

/** The TCP sockets that a task of a service listens on, and how long it has been running. Empty: not known. */
export interface ServiceListeners {
  readonly Sockets?: readonly { readonly Address: string; readonly Port: number }[]
  readonly RunningMs?: number
}

/** Shoal extension: body of POST /shoal/stacks/{name}/addresses. */
export interface StackAddressesRequest {
  /** The names of the stack's services to report on. */
  readonly Services: readonly string[]
  /** Return what was observed for this revision. Absent: nodes send requests now. */
  readonly Revision?: number
}

export interface StackAddresses {
  /** Absent if nothing was observed for the revision. */
  readonly Report?: AddressReportJson | undefined
  readonly AbsentNodes: readonly AbsentNodeJson[]
}

export interface AddressReportJson {
  readonly Addresses: readonly ObservedAddressJson[]
  /** Why the stack is not up. `Service` is empty if the ingress is at fault. `Status`: it answers with that error. */
  readonly Fault?: { readonly Service: string; readonly Reason: string; readonly Status?: number } | undefined
  /** Otherwise the result may soon change. */
  readonly IsFinal: boolean
  /** The nodes whose proxies do not serve. */
  readonly ProxyFaults: readonly { readonly Hostname: string; readonly Problem: string }[]
}

export function faultText({ Service, Reason }: NonNullable<AddressReportJson['Fault']>): string {
  return `${Service} ${Reason}`.trim()
}

export interface ObservedAddressJson {
  readonly Service: string
  /** A route as `HOST/PATH`, after `=` if it is exact; or a published port as `8080/tcp`. */
  readonly Key: string
  /** See AddressState in proto/objects.proto. */
  readonly State: 'answered' | 'guarded' | 'plain' | 'silent' | 'unserved' | 'unchecked'
  readonly Note: string
  /** Of the application's response to a route. */
  readonly Status?: number
}

/** A node that takes no orders, but was last seen with an old version, or is to start a task. */
export interface AbsentNodeJson {
  readonly Hostname: string
  readonly State: 'down' | 'disconnected' | 'restarting'
  readonly HasOldVersion: boolean
}

declare module '../../api/engine/answers.ts' {
  interface Answers {
    'GET /shoal/ingress': IngressStatus
    'POST /shoal/ingress/check': IngressCheckReport
    'POST /shoal/stacks/{name}/addresses': StackAddresses
    'GET /shoal/ingress/listeners': ServiceListeners
    'GET /shoal/ingress/traffic': IngressTraffic
  }
}
