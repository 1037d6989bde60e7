import { htpasswdLines, readHtpasswd } from '../../../../api/swarm/http/htpasswd.ts'
import type { Users } from '../../../../api/swarm/http/http-step.ts'
import { ShoalError } from '../../../../base/errors.ts'
import type { DesiredProxyState } from './ingress-state.ts'
import { quoted, quoteLogFormat } from './quote.ts'
import { NO_REUSE, directResponseRules, RETRY_LATER, shortDigest, type SharedConfigCollector } from './rule-helpers.ts'

/** Password hash formats that crypt(3) can verify. It does not support those of `htpasswd -m` and `htpasswd -s`. */
const CRYPT_HASH = /^\$(?:2[abxy]|[156])\$/
const NON_CRYPT_HASH = /^(?:\$apr1\$|\{SHA\})/
const PASSWORD_CHECK_SOCKET = 'passwords'
const CACHED_LOGINS_MAX = 20_000
/** Maximum failed logins per client address and period, so that one client cannot monopolize password checking. */
const FAILED_LOGINS_PER_CLIENT_MAX = 20
const FAIL_WINDOW_S = 10
const TRACKED_CLIENTS_MAX = 100_000

/**
 * Rules for HTTP basic auth. Verifying a password can take 100 ms or more, so a separate thread does it
 * (`passwordCheckSections`), and a digest of valid credentials is cached until it has been unused for an hour.
 * @throws ShoalError `http-users-missing`
 */
export function loginRules(
  auth: Users,
  { secrets }: DesiredProxyState,
  shared: SharedConfigCollector,
  realm = 'shoal',
): readonly string[] {
  const lines = 'users' in auth ? auth.users : htpasswdLines(secrets.get(auth.secret.toLowerCase()) ?? '')
  const users = readHtpasswd(lines)
  if (users.length === 0)
    throw new ShoalError('failed-precondition', 'http-users-missing', 'no user of this route has a usable password')
  const list = shortDigest(JSON.stringify(users))
  shared.logins.set(list, users)
  const isKnown = '{ var(txn.login),in_table(logins) }'
  const isRight = '{ var(txn.right) -m str yes }'
  return [
    // Reject duplicate Authorization headers: the task might read a different one than the proxy.
    'http-request deny status 400 if { req.fhdr_cnt(authorization) gt 1 }',
    'http-request set-var(txn.credentials) req.fhdr(authorization)',
    `http-request set-var(txn.login) str(${list}),concat(:,txn.credentials),sha2(256)`,
    'http-request set-var(txn.right) str(no)',
    `http-request set-var(txn.right) str(yes) if ${isKnown}`,
    `http-request lua.check_login ${shared.socket(PASSWORD_CHECK_SOCKET)} ${list} ` +
      `if !${isKnown} { var(txn.credentials) -m found }`,
    ...directResponseRules(
      503,
      'Logins cannot be checked now. Try again in a few seconds.',
      '{ var(txn.right) -m str busy }',
      RETRY_LATER,
    ),
    ...directResponseRules(
      429,
      'Too many wrong logins. Try again in some seconds.',
      '{ var(txn.right) -m str many }',
      ` hdr Retry-After ${FAIL_WINDOW_S}`,
    ),
    ...directResponseRules(
      401,
      'Log in with a name and password.',
      `!${isRight}`,
      ` hdr WWW-Authenticate ${quoteLogFormat(`Basic realm=${JSON.stringify(realm)}`)}`,
    ),
    // Refresh the login's cache entry on each use.
    'http-request track-sc1 var(txn.login) table logins',
  ]
}

/** The sections that check passwords, on a thread of their own. */
export function passwordCheckSections(shared: SharedConfigCollector, thread: string): readonly string[] {
  if (shared.logins.size === 0) return []
  const lists = [...shared.logins]
  const others = lists.flatMap(([list, users]) =>
    users
      .filter(({ hash }) => NON_CRYPT_HASH.test(hash))
      .map(({ name, hash }) => `${list}:${Buffer.from(name).toString('hex').toUpperCase()} ${hash}`),
  )
  const paths = lists.map(([list]) => `/${list}`)
  const isRight = 'http-request return status 200 hdr X-Shoal-Login %[path]'
  return [
    'backend logins',
    `  stick-table type binary len 32 size ${CACHED_LOGINS_MAX} expire 1h`,
    'backend wrong-logins',
    `  stick-table type ipv6 size ${TRACKED_CLIENTS_MAX} expire ${FAIL_WINDOW_S}s store gpc0_rate(${FAIL_WINDOW_S}s)`,
    ...lists.flatMap(([list, users]) => [
      `userlist ${list}`,
      ...users
        .filter(({ hash }) => CRYPT_HASH.test(hash))
        .map(({ name, hash }) => `  user ${quoted(name)} password ${quoted(hash)}`),
    ]),
    'frontend passwords',
    `  bind ${shared.socket(PASSWORD_CHECK_SOCKET)} ${thread}`,
    '  no log',
    `  ${NO_REUSE}`,
    // An old HAProxy process, still draining after a reload, may ask for a user list that no longer exists.
    `  http-request return status 404 unless { path -f ${shared.list('logins', paths)} }`,
    '  http-request set-var(txn.list) path,field(2,/)',
    '  http-request set-var(txn.credentials) req.hdr(authorization)',
    '  http-request set-var(txn.login) var(txn.list),concat(:,txn.credentials),sha2(256)',
    `  ${isRight} if { var(txn.login),in_table(logins) }`,
    '  http-request track-sc2 req.hdr_ip(x-client),ipmask(32,64) table wrong-logins',
    `  http-request return status 429 if { sc_gpc0_rate(2) ge ${FAILED_LOGINS_PER_CLIENT_MAX} }`,
    ...lists.map(([list]) => `  http-request set-var(txn.right) str(yes) if { path /${list} } { http_auth(${list}) }`),
    '  http-request set-var(txn.user) http_auth_user,hex',
    `  http-request set-var(txn.hash) var(txn.list),concat(:,txn.user),map_str(${shared.list('passwords', others)})`,
    '  http-request set-var(txn.right) lua.is_password if { var(txn.hash) -m found }',
    '  http-request track-sc1 var(txn.login) table logins if { var(txn.right) -m str yes }',
    `  ${isRight} if { var(txn.right) -m str yes }`,
    '  http-request sc-inc-gpc0(2)',
    '  http-request return status 401',
  ]
}
