/** The client's address. IPv4 ones come as IPv6 from a socket for both. */
export const CLIENT = 'src,ipmask(32,128)'

/** The last requests, in memory: HAProxy drops the oldest ones. */
const LOG_BYTES = 4 * 1024 * 1024
const LINE_BYTES = 4_096

/** The ring that `show events access` of the control socket prints. */
export function accessLog(): readonly string[] {
  return ['ring access', '  format raw', `  maxlen ${LINE_BYTES}`, `  size ${LOG_BYTES}`]
}

const FIELDS = {
  time: '"%[date,utime(%Y-%m-%dT%H:%M:%SZ)]"',
  client: `"%[${CLIENT}]"`,
  method: '"%[var(txn.method),json(utf8s)]"',
  host: '"%[var(txn.host),json(utf8s)]"',
  path: '"%[var(txn.path),json(utf8s)]"',
  status: '%ST',
  bytes: '%B',
  ms: '%Ta',
  route: '"%b"',
  task: '"%si:%sp"',
}

/** One line of JSON for each request. Without the query, which may hold secrets. */
export const LOG_REQUESTS: readonly string[] = [
  'log ring@access local0',
  `log-format '{${Object.entries(FIELDS)
    .map(([name, value]) => `"${name}":${value}`)
    .join(',')}}'`,
]
