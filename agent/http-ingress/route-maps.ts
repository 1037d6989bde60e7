import type { HttpRoute } from '../../src/api/swarm/http/http-route.ts'
import { answer, RETRY_LATER } from './answers.ts'
import type { IngressState } from './ingress-state.ts'
import type { RouteGroup } from './route-groups.ts'
import { lines } from './shared-parts.ts'

/** Maps of hosts and paths to backends, for plain HTTP and for HTTPS. */
export function routeMaps(
  groups: readonly RouteGroup[],
  { certificates }: IngressState,
): Readonly<Record<string, string>> {
  const secured = new Set(certificates.keys())
  const isSecured = ({ host, tls }: HttpRoute): boolean => tls !== 'off' && hasCertificate(secured, host)
  const map = (isExact: boolean, targetOf: (group: RouteGroup) => string | undefined): string =>
    lines(
      groups
        .filter(({ route }) => (route.exact ?? false) === isExact)
        .flatMap(group => {
          const target = targetOf(group)
          return target === undefined ? [] : [`${group.key} ${target}`]
        })
        .sort(),
    )
  const plain = ({ name, route, middlewares }: RouteGroup): string => {
    if (!route.redirect) return name
    if (isSecured(route)) return 'redirect'
    // Passwords would be readable on their way.
    return middlewares.some(({ auth }) => auth !== undefined) ? 'unsecured' : name
  }
  const secure = ({ name, route }: RouteGroup): string | undefined => (isSecured(route) ? name : undefined)
  return {
    'http.map': map(false, plain),
    'http-exact.map': map(true, plain),
    'https.map': map(false, secure),
    'https-exact.map': map(true, secure),
  }
}

export function hasCertificate(hosts: ReadonlySet<string>, host: string): boolean {
  return hosts.has(host) || hosts.has(host.replace(/^[^.]+/, '*'))
}

/** For the host, else for its wildcard: the path itself, else its longest prefix. */
export function lookUp(to: string, path: string, map: string, condition = ''): readonly string[] {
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

/** Rules for the targets of the maps for plain HTTP that are no backends. */
export const PLAIN_ANSWERS: readonly string[] = [
  'http-request redirect code 308 location https://%[var(txn.host)]%[pathq] if { var(txn.to) -m str redirect }',
  ...answer(
    503,
    'This address asks for passwords, and waits for its certificate.',
    '{ var(txn.to) -m str unsecured }',
    RETRY_LATER,
  ),
]
