/** Limits what one service adds to HAProxy's load time, because any route change reloads all services' routes. */
import {
  BCRYPT_COST_MAX,
  htpasswdLines,
  readHtpasswd,
  relativeHashCost,
  decodeTextFile,
} from '../../src/api/swarm/http/htpasswd.ts'
import type { HttpRoute } from '../../src/api/swarm/http/http-route.ts'
import { userSecretsOf } from '../../src/api/swarm/http/route-parts.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Secret } from '../../src/api/generated/objects.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import type { StoreView } from '../store/object-store.ts'

/** HAProxy computes each hash once while it loads: this many of the highest cost take eight seconds. */
const SLOW_HASHES_MAX = 32
/** Limit on middleware values, summed over the routes because each route has its own copy of the rules. */
const VALUES_MAX = 50_000
const SETTING_BYTES_MAX = 4_000_000

const TOO_SLOW =
  `would delay each change of routes by many seconds: the limit is ${SLOW_HASHES_MAX} users with a bcrypt cost of ` +
  `${BCRYPT_COST_MAX}, and twice as many for each step below; lower the cost (htpasswd -C), or use forward-auth`

export function proxyLoadFaults(view: StoreView, routes: readonly HttpRoute[]): readonly string[] {
  if (isTooLarge(routes))
    return [
      `the service's routes have more than ${VALUES_MAX} values or ${SETTING_BYTES_MAX} bytes of settings, counted ` +
        'for each host and path; shorten its lists, or give it fewer routes',
    ]
  const secrets = [...new Set(routes.flatMap(userSecretsOf))].map(name => linesOf(view.findByName('secret', name)))
  const steps = routes.flatMap(({ middlewares }) => middlewares.steps ?? [])
  const lists = steps.flatMap(step =>
    step.kind === 'auth' && 'users' in step.users ? step.users.users.join('\n') : [],
  )
  const effort = [...secrets, ...[...new Set(lists)].map(htpasswdLines)].reduce(
    (sum, each) => sum + totalHashCost(each),
    0,
  )
  return effort > SLOW_HASHES_MAX ? [`the passwords of the service's users ${TOO_SLOW}`] : []
}

/**
 * Checks the hashing cost of an htpasswd secret's new data. Removing users is always allowed.
 * @throws ShoalError `invalid-spec`
 */
export function checkNewUsers(view: StoreView, before: Secret, secret: Secret | undefined): void {
  if (totalHashCost(linesOf(secret)) <= Math.max(SLOW_HASHES_MAX, totalHashCost(linesOf(before)))) return
  const name = secret?.spec?.annotations?.name.toLowerCase()
  const routes = new ServiceRoutes()
  const used = view.list('service').flatMap(service => routes.of(service).flatMap(userSecretsOf))
  if (used.some(each => each.toLowerCase() === name)) throw invalidSpec(`the passwords in this secret ${TOO_SLOW}`)
}

function linesOf(secret: Secret | undefined): readonly string[] {
  return htpasswdLines(decodeTextFile(secret?.spec?.data))
}

function totalHashCost(lines: readonly string[]): number {
  return readHtpasswd(lines).reduce((sum, { hash }) => sum + relativeHashCost(hash), 0)
}

function isTooLarge(routes: readonly HttpRoute[]): boolean {
  let [values, bytes] = [0, 0]
  const count = (_: string, value: unknown): unknown => {
    if (typeof value !== 'object') values++
    return value
  }
  return routes.some(({ middlewares }) => {
    bytes += JSON.stringify(middlewares, count).length
    return values > VALUES_MAX || bytes > SETTING_BYTES_MAX
  })
}
