/** HAProxy expression for the client's address. The mask unwraps IPv4-mapped addresses from a dual-stack socket. */
export const CLIENT_IP_EXPRESSION = 'src,ipmask(32,128)'

/** The User-Agent of the probes of `shoal ingress check`. */
export const CHECK_USER_AGENT = 'shoal-ingress-check'
/** Response header with the task's address and port. The relay sends it to the frontend; only probes get to see it. */
export const TASK_HEADER = 'shoal-task'
/** Rule that sets TASK_HEADER. `http-response` rules do not apply to responses that HAProxy generates. */
export const SET_TASK_HEADER = `http-response set-header ${TASK_HEADER} %si:%sp`

/** The logged cause for a 503 with Retry-After. From a task, such a response indicates planned maintenance. */
export const RETRY_AFTER_CAUSE = 'retry-after'

/** Where the supervisor receives log lines (agent/monitor/access-log.c), in HAProxy's network namespace. */
const LOG_COLLECTOR_ADDRESS = '127.0.0.1:514'
const RING_BYTES = 4 * 1024 * 1024
/** Maximum length of a log line. Fits the longest fields even if JSON escaping turns each byte into six. */
const LINE_BYTES = 8_192
const LOGGED_PATH_BYTES = 1_000

/** Addresses for an HAProxy that runs without the supervisor, as in validation and tests. */
export interface AddressOverrides {
  readonly http: string
  /** UDP address for the access log; if absent, no log is sent. */
  readonly log?: string
}

/** The last lines of the `global` section: the log target, and a ring buffer for `show events access`. */
export function accessLogConfigLines(overrides: AddressOverrides | undefined): readonly string[] {
  const address = overrides === undefined ? LOG_COLLECTOR_ADDRESS : overrides.log
  return [
    ...(address === undefined ? [] : [`  log ${address} len ${LINE_BYTES} format raw local0`]),
    'ring access',
    '  format raw',
    `  maxlen ${LINE_BYTES}`,
    `  size ${RING_BYTES}`,
  ]
}

/** A raw line of the access log. HAProxy writes `-` for a missing string. */
export interface RawAccessLogLine {
  readonly time: string
  readonly client: string
  readonly method: string
  readonly host: string
  readonly path: string
  /** HTTP status; -1 if the client got no response. */
  readonly status: number
  readonly bytes: number
  readonly ms: number
  /** The backend, or the frontend if the request got no further. */
  readonly route: string
  /** Address and port of the backend server. The relay (transport-rules.ts) has no address. */
  readonly task: string
  /** Address and port of the responding task, if the request went through the relay. */
  readonly via: string
  /** The end of the request, in milliseconds since the epoch. */
  readonly at: number
  /** HAProxy's termination state. */
  readonly end: string
  /** Number of retries, prefixed with `+` if another task was tried. */
  readonly retries: string
  /** Cause of a 503: `auth` if the authentication service did not respond, or RETRY_AFTER_CAUSE. */
  readonly cause?: string
  /**
   * For agent/monitor/request-counts.c, in one field to keep the lines short. `requestMs` passed before the request was
   * passed on, and `transferMs` after the response began; it is -1 if no task responded.
   */
  readonly counts?: readonly [probe: '1' | '-', requestMs: number, transferMs: number, uploadBytes: number]
}

/** agent/monitor/request-counts.c relies on the order of the fields. */
const LOG_FIELD_FORMATS: Readonly<Record<keyof RawAccessLogLine, string>> = {
  time: '"%[date,utime(%Y-%m-%dT%H:%M:%SZ)]"',
  client: `"%[${CLIENT_IP_EXPRESSION}]"`,
  method: '"%[var(txn.method),bytes(0,20),json(utf8s)]"',
  host: '"%[var(txn.host),bytes(0,253),json(utf8s)]"',
  path: `"%[var(txn.path),bytes(0,${LOGGED_PATH_BYTES}),json(utf8s)]"`,
  status: '%ST',
  bytes: '%B',
  ms: '%Ta',
  route: '"%b"',
  task: '"%si:%sp"',
  via: '"%[var(txn.via)]"',
  at: '%[date(0,ms)]',
  end: '"%ts"',
  retries: '"%rc"',
  cause: '"%[var(txn.cause)]"',
  counts: '["%[var(txn.check)]",%TR,%Td,%U]',
}

/** Rules of a frontend: one line of JSON for each request, without the query, which may hold secrets. */
export const ACCESS_LOG_RULES: readonly string[] = [
  'log global',
  `log ring@access len ${LINE_BYTES} local0`,
  // Load balancers test the ports with connections that carry no request.
  'option dontlognull',
  `log-format '{${Object.entries(LOG_FIELD_FORMATS)
    .map(([name, value]) => `"${name}":${value}`)
    .join(',')}}'`,
  `http-request set-var(txn.check) bool(true) if { src 127.0.0.1 } { req.fhdr(user-agent) -m str ${CHECK_USER_AGENT} }`,
  // Tasks are the servers s1, s2, ...
  `${SET_TASK_HEADER} if { var(txn.check) -m found } { srv_name -m beg s }`,
  `http-response set-var(txn.cause) str(${RETRY_AFTER_CAUSE}) if { status 503 } { res.fhdr(retry-after) -m found }`,
  `http-response set-var(txn.via) res.fhdr(${TASK_HEADER}) if { srv_name -m str relay }`,
  `http-response del-header ${TASK_HEADER} if { var(txn.via) -m found } !{ var(txn.check) -m found }`,
]
