import type { HttpRoute } from '../../../../api/swarm/http/http-route.ts'
import type { DesiredProxyState } from './ingress-state.ts'
import { redirectToHttps } from './rewrite-rules.ts'
import { soleHttpsRedirect, type RouteGroup } from './route-groups.ts'
import { joinLines, directResponseRules, RETRY_LATER } from './rule-helpers.ts'

/** Map files from host and path to backend: for plain HTTP, for HTTPS, and for TLS terminated by a load balancer. */
export function routeMaps(
  groups: readonly RouteGroup[],
  { certificates, trustedProxies }: DesiredProxyState,
): Readonly<Record<string, string>> {
  const secured = new Set(certificates.keys())
  const isSecured = ({ host, tls }: HttpRoute): boolean => tls !== 'off' && hasCertificate(secured, host)
  const map = (isExact: boolean, targetOf: (group: RouteGroup) => string | undefined): string =>
    joinLines(
      groups
        .filter(({ route, isPlain }) => isPlain !== true && (route.exact ?? false) === isExact)
        .flatMap(group => {
          const target = targetOf(group)
          return target === undefined ? [] : [`${group.key} ${target}`]
        })
        .sort(),
    )
  const matchKeyOf = ({ key, route }: RouteGroup): string => `${route.exact === true ? '=' : ''}${key}`
  const plainNames = new Map(groups.filter(({ isPlain }) => isPlain).map(group => [matchKeyOf(group), group.name]))
  const plain = (group: RouteGroup): string | undefined => {
    const { name, route, steps } = group
    if (route.isHttpsOnly === true) return isSecured(route) ? 'redirect' : 'https-only'
    // Without a certificate, serve plain HTTP, unless basic auth would then send passwords in clear text.
    if (route.redirect && !isSecured(route)) return steps.some(({ kind }) => kind === 'auth') ? 'unsecured' : name
    if (route.plain === undefined) return route.redirect ? 'redirect' : name
    const bare = soleHttpsRedirect(route.plain)
    return bare === undefined
      ? plainNames.get(matchKeyOf(group))
      : `redirect-${bare.permanent ? 'permanent' : 'temporary'}`
  }
  const secure = ({ name, route }: RouteGroup): string | undefined => (isSecured(route) ? name : undefined)
  const any = ({ name, route }: RouteGroup): string => (route.isHttpsOnly === true ? 'https-only' : name)
  return {
    'http.map': map(false, plain),
    'http-exact.map': map(true, plain),
    'https.map': map(false, secure),
    'https-exact.map': map(true, secure),
    ...(trustedProxies.length > 0 && { 'offloaded.map': map(false, any), 'offloaded-exact.map': map(true, any) }),
  }
}

export function hasCertificate(hosts: ReadonlySet<string>, host: string): boolean {
  return hosts.has(host) || hosts.has(host.replace(/^[^.]+/, '*'))
}

/** Rules that look up a backend: the exact host before its wildcard, and the exact path before the longest prefix. */
export function backendLookupRules(to: string, path: string, map: string, condition = ''): readonly string[] {
  return ['txn.host', 'txn.any'].flatMap(host =>
    [`map_str(${map}-exact.map)`, `map_beg(${map}.map)`].map(
      (find, at) =>
        `http-request set-var(${to}) var(${host}),concat(,${path}),${find}` +
        (host === 'txn.host' && at === 0
          ? condition === ''
            ? ''
            : ` if ${condition}`
          : ` if !{ var(${to}) -m found } ${condition}`.trimEnd()),
    ),
  )
}

/** Rules for the plain HTTP map entries that stand for a redirect or an error instead of a backend. */
export const PLAIN_HTTP_RESPONSE_RULES: readonly string[] = [
  'http-request redirect code 308 location https://%[var(txn.host)]%[pathq] if { var(txn.to) -m str redirect }',
  ...redirectToHttps(true, '{ var(txn.to) -m str redirect-permanent }'),
  ...redirectToHttps(false, '{ var(txn.to) -m str redirect-temporary }'),
  ...directResponseRules(
    503,
    'This address asks for passwords, and waits for its certificate.',
    '{ var(txn.to) -m str unsecured }',
    RETRY_LATER,
  ),
  ...directResponseRules(
    503,
    'This address is served by HTTPS only. It waits for its certificate, or a load balancer has ended TLS.',
    '{ var(txn.to) -m str https-only }',
    RETRY_LATER,
  ),
]
