import type { HttpIngress, IngressRoute } from './ingress-json.ts'

/** Shoal extension: response of POST /shoal/ingress/check. `Problems` includes those that the requests have shown. */
export interface IngressCheck extends HttpIngress {
  readonly Answers: readonly IngressAnswer[]
}

/** What a node got when it sent a GET for a route to its own proxy. */
export interface IngressAnswer {
  readonly Node: string
  readonly URL: string
  readonly Service: string
  /** 0: no response came, and `Error` says why. */
  readonly Status: number
  readonly Error: string
  readonly IsTimeout: boolean
  /** Until the headers of the response. */
  readonly DurationMs: number
  /** Name of the task that has answered; empty: the proxy has. */
  readonly Task: string
  /** The beginning of an error message of the proxy. */
  readonly Message: string
  readonly Certificate?: ServedCertificate | undefined
  readonly Redirects?: FollowedRedirects | undefined
  /** Number of tasks to which the node has also connected directly. */
  readonly TasksTried: number
  readonly FaultyTasks: readonly FaultyTask[]
}

export interface ServedCertificate {
  readonly Issuer: string
  readonly NotAfter: string
  readonly CoversHost: boolean
  /** By the root certificates of the node. */
  readonly IsTrusted: boolean
}

export interface FollowedRedirects {
  /** Without queries. Only those to the names that are checked are followed, at the node's own proxy. */
  readonly URLs: readonly string[]
  /** Of the last URL; 0: it was not requested, or gave no response. */
  readonly Status: number
  readonly IsLoop: boolean
}

export interface FaultyTask {
  readonly Name: string
  readonly NodeID: string
  /** `unreachable`: no connection in time; `mute`: no reply in any protocol; else the protocol that it speaks. */
  readonly Fault: 'refuses' | 'unreachable' | 'mute' | 'http' | 'https' | 'h2c'
}

/** The routes that serve a host name: its own, else those of a wildcard. */
export function routesOfHost(routes: readonly IngressRoute[], host: string): readonly IngressRoute[] {
  const wanted = host.toLowerCase().replace(/\.$/, '')
  const routesFor = (name: string): readonly IngressRoute[] => routes.filter(({ Host }) => Host === name)
  const own = routesFor(wanted)
  return own.length === 0 ? routesFor(wanted.replace(/^[^.]+/, '*')) : own
}

/** How the proxy's answer begins when the service of `forward-auth` gives none. */
export const AUTH_SILENT = 'The authentication service does not answer.'
