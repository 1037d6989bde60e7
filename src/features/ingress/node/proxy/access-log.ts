/** The client's address. IPv4 ones come as IPv6 from a socket for both. */
export const CLIENT_IP = 'src,ipmask(32,128)'

/** The client of `shoal ingress check`. */
export const CHECK_USER_AGENT = 'shoal-ingress-check'
/** Address and port of the task that has answered: the relay tells the frontend, and that tells the check alone. */
export const TASK_HEADER = 'shoal-task'
/** A rule of this kind does not apply to the proxy's own answers. */
export const SET_TASK_HEADER = `http-response set-header ${TASK_HEADER} %si:%sp`

/** The cause of a 503 with Retry-After: from a task, that is the sign of planned maintenance. */
export const RETRY_AFTER_CAUSE = 'retry-after'

/** Where the keeper collects the log (agent/monitor/access-log.c), in the proxy's own network namespace. */
const LOG_COLLECTOR_ADDRESS = '127.0.0.1:514'
const RING_BYTES = 4 * 1024 * 1024
/** Room for the longest texts, with six bytes for each of theirs. */
const LINE_BYTES = 8_192
const LOGGED_PATH_BYTES = 1_000

/** Of a proxy without a keeper. */
export interface AddressOverrides {
  readonly http: string
  /** A UDP address; absent: no log is sent. */
  readonly log?: string
}

/** Ends the section `global`: the log's address, and a ring that the control socket's `show events access` prints. */
export function accessLog(overrides: AddressOverrides | undefined): readonly string[] {
  const address = overrides === undefined ? LOG_COLLECTOR_ADDRESS : overrides.log
  return [
    ...(address === undefined ? [] : [`  log ${address} len ${LINE_BYTES} format raw local0`]),
    'ring access',
    '  format raw',
    `  maxlen ${LINE_BYTES}`,
    `  size ${RING_BYTES}`,
  ]
}

/** A line of the log. HAProxy writes `-` for a text that it does not have. */
export interface LoggedRequest {
  readonly time: string
  readonly client: string
  readonly method: string
  readonly host: string
  readonly path: string
  /** -1: the client got none. */
  readonly status: number
  readonly bytes: number
  readonly ms: number
  /** The backend, or the frontend if the request got no further. */
  readonly route: string
  /** Address and port of the server; no address for the relay (relay.ts). */
  readonly task: string
  /** The same of the task that has answered the relay. */
  readonly via: string
  /** The end of the request, in milliseconds since the epoch. */
  readonly at: number
  /** HAProxy's termination state. */
  readonly end: string
  /** With `+` if another task was tried. */
  readonly retries: string
  /** `auth`: the authentication service did not answer; or RETRY_AFTER_CAUSE. */
  readonly cause?: string
}

const FIELDS: Readonly<Record<keyof LoggedRequest, string>> = {
  time: '"%[date,utime(%Y-%m-%dT%H:%M:%SZ)]"',
  client: `"%[${CLIENT_IP}]"`,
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
}

/** Rules of a frontend: one line of JSON for each request, without the query, which may hold secrets. */
export const LOG_REQUESTS: readonly string[] = [
  'log global',
  `log ring@access len ${LINE_BYTES} local0`,
  // Load balancers test the ports with connections that carry no request.
  'option dontlognull',
  `log-format '{${Object.entries(FIELDS)
    .map(([name, value]) => `"${name}":${value}`)
    .join(',')}}'`,
  `http-request set-var(txn.check) bool(true) if { src 127.0.0.1 } { req.fhdr(user-agent) -m str ${CHECK_USER_AGENT} }`,
  // Tasks are the servers s1, s2, ...
  `${SET_TASK_HEADER} if { var(txn.check) -m found } { srv_name -m beg s }`,
  `http-response set-var(txn.cause) str(${RETRY_AFTER_CAUSE}) if { status 503 } { res.fhdr(retry-after) -m found }`,
  `http-response set-var(txn.via) res.fhdr(${TASK_HEADER}) if { srv_name -m str relay }`,
  `http-response del-header ${TASK_HEADER} if { var(txn.via) -m found } !{ var(txn.check) -m found }`,
]
