import type { HttpStep } from './http-step.ts'

const UNRESERVED = /[\w.~-]/

/**
 * A route of the HTTP ingress: requests for this host and path prefix go to a port of the service's tasks. Of several
 * routes for a host the longest path wins.
 */
export interface HttpRoute {
  /** Host name in lower case, punycode; `*.example.com` for all names one level below. */
  readonly host: string
  /** Path prefix, as in Traefik: `/api` also matches `/apis`. `/` matches everything. */
  readonly path: string
  /** Match the path exactly instead of as a prefix. Takes precedence over the host's prefix routes. */
  readonly exact?: boolean
  /** Port of the tasks. */
  readonly port: number
  /** How the proxy talks to the tasks. */
  readonly protocol: 'http' | 'h2c' | 'https'
  readonly tls: HttpTls
  /** Redirect plain HTTP to HTTPS as soon as there is a certificate. */
  readonly redirect: boolean
  /** Never serve plain HTTP, not even before there is a certificate or behind a load balancer that terminates TLS. */
  readonly isHttpsOnly?: boolean
  /**
   * The target for plain HTTP requests, if it differs from that of HTTPS. If `redirect` is set, its middlewares end in
   * the redirect.
   */
  readonly plain?: HttpTarget
  readonly middlewares: HttpMiddlewares
  readonly transport?: HttpTransport
}

/** Settings of the connection to a task. Absent: the default. */
export interface HttpTransport {
  /** Timeout for a task that neither reads nor sends. */
  readonly timeoutMs?: number
  /** Idle timeout of WebSockets. */
  readonly tunnelTimeoutMs?: number
  /** Whether a GET without a response is retried once. By default it is, unless the route is very busy. */
  readonly retry?: boolean
  /** SNI for `https`, instead of the request's host. */
  readonly serverName?: string
  /** TLS verification of the tasks and the authentication service. Defaults to `Service.verifiesTls`. */
  readonly verify?: HttpVerify
}

/** Whether to verify certificates against the node's trusted CAs; or a secret with the CA to use instead. */
export type HttpVerify = boolean | { readonly secret: string }

/** `auto`: a certificate from the configured ACME CA; `off`: plain HTTP only; else the certificate in a secret. */
export type HttpTls = 'auto' | 'off' | { readonly secret: string }

/** Where requests go, and what happens to them. */
export type HttpTarget = Pick<HttpRoute, 'port' | 'protocol' | 'middlewares'>

/** How a route processes and distributes requests. An absent field turns its feature off. */
export interface HttpMiddlewares {
  readonly steps?: readonly HttpStep[]
  /** Binds a client to its task. */
  readonly sticky?: StickyCookie
  /** Share of the requests, when several services have the same host and path. Absent: the route is exclusive. */
  readonly weight?: number
}

export interface StickyCookie {
  readonly name: string
  readonly secure: boolean
  readonly httpOnly: boolean
  /** Such as `SameSite=Lax`. */
  readonly attributes?: readonly string[]
}

/** The routes of a service, with diagnostics about its labels. */
export interface HttpRoutes {
  readonly routes: readonly HttpRoute[]
  /** Notes on labels that have no effect in Traefik either, or whose effect the ingress has anyway. */
  readonly warnings: readonly string[]
  /** The entry of `warnings` which says that Traefik's labels define no HTTP router. */
  readonly noRouterWarning?: string
  /**
   * Unsupported labels, which are ignored because 0.1.0 accepted them. Managers refuse them when newly added to a
   * service.
   */
  readonly unsupported: readonly UnsupportedLabel[]
  /** Names of the labels that a node of 0.1.0 refuses or ignores. */
  readonly newer: readonly string[]
}

export interface UnsupportedLabel {
  readonly name: string
  /** A whole message, `label NAME: …`, with what to write instead. */
  readonly text: string
}

/** Normalizes a path as the proxy does for requests: `/x/..//%61` becomes `/a`. */
export function normalPath(path: string): string {
  const decoded = path.replaceAll(/%[0-9A-Fa-f]{2}/g, code => {
    const character = String.fromCharCode(parseInt(code.slice(1), 16))
    return UNRESERVED.test(character) ? character : code.toUpperCase()
  })
  const parts: string[] = []
  const [, ...segments] = decoded.replaceAll(/\/{2,}/g, '/').split('/')
  for (const [at, segment] of segments.entries()) {
    const isLast = at === segments.length - 1
    if (segment === '..') parts.pop()
    if (segment !== '..' && segment !== '.') parts.push(segment)
    else if (isLast) parts.push('')
  }
  return `/${parts.join('/')}`
}
