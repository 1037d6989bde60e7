import { isDeepStrictEqual } from 'node:util'
import type { HttpMiddlewares, HttpRoute } from './http-route.ts'
import type { HttpStep } from './http-step.ts'

/** Names of the secrets that hold a route's basic auth users. */
export function userSecretsOf({ middlewares: { steps = [] } }: HttpRoute): readonly string[] {
  return steps.flatMap(step => (step.kind === 'auth' && 'secret' in step.users ? [step.users.secret] : []))
}

/** Names of all secrets that a route needs: its certificate, its users, and the CA for verifying its tasks. */
export function secretsOf(route: HttpRoute): readonly string[] {
  return [
    ...[route.tls, route.transport?.verify].flatMap(each => (typeof each === 'object' ? each.secret : [])),
    ...userSecretsOf(route),
  ]
}

/** The names of a route's middlewares, without their values, which may include password hashes. */
export function middlewareNames({
  middlewares: { steps = [], ...others },
}: Pick<HttpRoute, 'middlewares'>): readonly string[] {
  return [...new Set(steps.map(({ kind }) => kind)), ...Object.keys(others)]
}

/**
 * Whether `other` has an access control (IP allow list, basic auth or forward auth) that `one` lacks or configures
 * differently.
 */
export function lacksGuardOf(one: HttpMiddlewares, other: HttpMiddlewares): boolean {
  const present = guardsOf(one)
  return guardsOf(other).some(guard => !present.some(each => isDeepStrictEqual(each, guard)))
}

/** A route's access controls, without the options that only affect responses. */
function guardsOf({ steps = [] }: HttpMiddlewares): readonly unknown[] {
  return steps.flatMap((step): readonly unknown[] => {
    if (step.kind === 'allow') return [step.addresses]
    if (step.kind === 'auth') return [step.users]
    return step.kind === 'forwardAuth' ? [step.address] : []
  })
}

/** Size of the headers that the steps add to a request or to a response, whichever is more. */
export function addedHeaderBytes(steps: readonly HttpStep[]): number {
  const sizes = (['requestHeaders', 'responseHeaders'] as const).map(kind =>
    steps
      .flatMap(step => (step.kind === kind ? Object.entries(step.headers) : []))
      .reduce((sum, [name, value]) => sum + new TextEncoder().encode(name + value).length + 8, 0),
  )
  return Math.max(...sizes)
}

/** False if the route has a redirect or maintenance step, so that the ingress may respond by itself. */
export function reachesTasks({ middlewares: { steps = [] } }: HttpRoute): boolean {
  return !steps.some(({ kind }) =>
    ['www', 'maintenance', 'redirectScheme', 'redirectRegex', 'redirectPaths'].includes(kind),
  )
}

/**
 * Whether the ingress connects to the tasks or the authentication service over TLS, and no label says how to verify
 * them.
 */
export function lacksVerifyLabel({ protocol, plain, transport, middlewares: { steps = [] } }: HttpRoute): boolean {
  const asksOverTls = steps.some(
    step => step.kind === 'forwardAuth' && /^https:/i.test(step.address) && step.isUnverified !== true,
  )
  return transport?.verify === undefined && (protocol === 'https' || plain?.protocol === 'https' || asksOverTls)
}
