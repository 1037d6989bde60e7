export const TRAFFIC_MINUTES = 60

/** Shoal extension: response of GET /shoal/ingress/traffic. The last hour, from the access logs of all nodes. */
export interface IngressTraffic {
  /** Those that had requests. Services that share a route have one entry. */
  readonly Routes: readonly RouteTraffic[]
  /** The log of a busy node lacks requests before this time, in RFC 3339. */
  readonly CompleteSince?: string
  /** Host names of the nodes whose requests are missing. */
  readonly UnreadNodes: readonly string[]
}

/** Each list has a number for each minute, the oldest first. */
export interface RouteTraffic {
  readonly Host: string
  readonly Path: string
  readonly IsExact: boolean
  readonly Requests: readonly number[]
  /** Status 4xx. */
  readonly ClientErrors: readonly number[]
  /** Status 5xx, of tasks and of the proxy. */
  readonly ServerErrors: readonly number[]
}

/** The same for a route and its traffic. */
export function trafficKey({ Host, Path, IsExact }: Pick<RouteTraffic, 'Host' | 'Path' | 'IsExact'>): string {
  return `${IsExact ? '=' : ''}${Host}${Path}`
}
