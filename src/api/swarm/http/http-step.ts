import type { Pcre } from '../../../base/go-regexp/go-regexp-pcre.ts'

/**
 * One middleware step between client and task. Responses pass the steps in reverse order; a response that a step
 * generates passes only the steps before it.
 */
export type HttpStep =
  | { readonly kind: 'allow'; readonly addresses: readonly string[]; readonly status?: number }
  /**
   * Refuses hosts that are not in `hosts`. The host is read from the first of `headers` present, or else from `Host`.
   */
  | { readonly kind: 'allowedHosts'; readonly hosts: readonly string[]; readonly headers: readonly string[] }
  | ({ readonly kind: 'rate' } & Rate)
  /** Limits concurrent requests, per node. */
  | { readonly kind: 'inFlight'; readonly max: number; readonly per?: RequestSource }
  | { readonly kind: 'bodyMax'; readonly bytes: number }
  /** `userHeader` tells the task the user's name. */
  | { readonly kind: 'auth'; readonly users: Users; readonly realm?: string; readonly userHeader?: string }
  | ({ readonly kind: 'forwardAuth' } & ForwardAuth)
  | ({ readonly kind: 'maintenance' } & Maintenance)
  /** Redirects to the same address with `www.` before the host, or without it. */
  | { readonly kind: 'www'; readonly change: 'add' | 'drop' }
  /** Redirects plain HTTP to HTTPS. */
  | { readonly kind: 'redirectScheme'; readonly permanent: boolean }
  /** Applies the rewrite to the full URL, and redirects if the result differs. */
  | { readonly kind: 'redirectRegex'; readonly rewrite: Rewrite; readonly permanent: boolean }
  | { readonly kind: 'redirectPaths'; readonly redirects: readonly PathRedirect[] }
  /** Removes the first prefix that matches. */
  | { readonly kind: 'strip'; readonly prefixes: readonly string[] }
  | { readonly kind: 'stripRegex'; readonly patterns: readonly Pcre[] }
  | { readonly kind: 'add'; readonly prefix: string }
  | { readonly kind: 'replacePath'; readonly path: string }
  | { readonly kind: 'replacePathRegex'; readonly rewrite: Rewrite }
  | { readonly kind: 'requestHeaders'; readonly headers: HeaderValues }
  /** With `secureIf`: only over HTTPS, or if the request has one of those headers with its value. */
  | { readonly kind: 'responseHeaders'; readonly headers: HeaderValues; readonly secureIf?: HeaderValues }
  /** Sets `Host` to the address of a task. */
  | { readonly kind: 'taskHost' }
  | ({ readonly kind: 'cors' } & Cors)
  /** Compresses responses of these media types with gzip. */
  | { readonly kind: 'compress'; readonly types: readonly string[] }

export type StepOf<Kind extends HttpStep['kind']> = Extract<HttpStep, { readonly kind: Kind }>

/** An empty value removes the header. */
export type HeaderValues = Readonly<Record<string, string>>

/** Lines of htpasswd, or a secret that has them. */
export type Users = { readonly secret: string } | { readonly users: readonly string[] }

/** The key by which requests are grouped for a limit. By default the client address, or its /64 with IPv6. */
export type RequestSource = { readonly header: string } | { readonly ipv6Prefix: number }

/** A token bucket on each node. */
export interface Rate {
  readonly requests: number
  readonly periodMs: number
  readonly burst: number
  readonly per?: RequestSource
}

/** An authentication service that allows or denies each request. */
export interface ForwardAuth {
  readonly address: string
  /** Skip verification of the auth service's certificate, whatever the route's setting. */
  readonly isUnverified?: boolean
  /** Headers of the auth response that are passed to the task. */
  readonly responseHeaders: readonly string[]
  /** Matches further headers to pass to the task, by canonical name such as `X-Auth-User`. */
  readonly responsePattern?: Pcre
  /** If set, only these request headers are sent to the auth service. */
  readonly requestHeaders?: readonly string[]
  /**
   * The `X-Forwarded-*` headers that the auth service gets. Absent: the same as the task. `renewed`: client, scheme and
   * host are taken from the request itself. `own`: like `renewed`, and all others are removed.
   */
  readonly forwarded?: 'renewed' | 'own'
  /** Cookies of a successful auth response that are passed to the client. */
  readonly cookies?: readonly string[]
  /** Call the auth service with the request's method instead of GET. */
  readonly keepsMethod?: boolean
  /** Whether a relative `Location` in the auth response is resolved against `address`. */
  readonly resolvesLocation?: boolean
  /** Where to redirect clients when the auth service returns 401. */
  readonly signInUrl?: string
  /** Size limit of the auth response. The request is refused if it is exceeded. */
  readonly answerBytesMax?: number
}

export interface Maintenance {
  /** HTML if it begins with `<`. */
  readonly text: string
  /** Addresses and subnets that still reach the tasks. */
  readonly except: readonly string[]
}

/** Go's `ReplaceAllString`. */
export interface Rewrite {
  readonly pattern: Pcre
  /** The replacement: literal strings and capture group numbers. */
  readonly template: readonly (string | number)[]
}

export interface PathRedirect {
  readonly from: string
  readonly isPrefix: boolean
  /** A path or URL. */
  readonly to: string
  /** Whether what follows the prefix is appended. */
  readonly keepsRest: boolean
  readonly permanent: boolean
}

export interface Cors {
  readonly origins: readonly string[]
  readonly originPatterns: readonly Pcre[]
  /** Whether all other origins are allowed too. */
  readonly anyOrigin: boolean
  readonly credentials: boolean
  /** `asked`: whatever the preflight request asks for. */
  readonly methods: readonly string[] | 'asked'
  readonly headers: readonly string[] | 'asked'
  readonly exposed: readonly string[]
  readonly maxAgeS?: number
  /** Whether responses get `Vary: Origin`. */
  readonly vary: boolean
}
