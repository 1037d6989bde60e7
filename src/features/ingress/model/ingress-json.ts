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
