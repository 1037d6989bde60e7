import type { HttpRoute } from './http-route.ts'

/** Names of the secrets with the users of a route. */
export function userSecretsOf({ middlewares: { auth } }: HttpRoute): readonly string[] {
  return auth !== undefined && 'secret' in auth ? [auth.secret] : []
}

/** Names of all secrets that a route needs: its certificate and its users. */
export function secretsOf(route: HttpRoute): readonly string[] {
  return [...(typeof route.tls === 'object' ? [route.tls.secret] : []), ...userSecretsOf(route)]
}

/** What a route does to requests, by name alone: the values may be hashes of passwords. */
export function middlewareNames({ middlewares }: HttpRoute): readonly string[] {
  return Object.keys(middlewares)
}
