import type { Labels } from '../label-values.ts'
import type { HttpRoutes } from './http-route.ts'
import { badLabelText } from './http-values.ts'
import { readOwnLabels } from './own-labels.ts'
import { labelsUnder } from './traefik-config.ts'
import { hasTraefikRoutes, lacksTraefikEnable, readTraefikLabels } from './traefik-labels.ts'

/** Traefik's middlewares that protect a service, and the own labels that take their place. */
const PROTECTION: readonly (readonly [kinds: RegExp, own: string])[] = [
  [/^[^.]+\.(?:basic|digest)auth\./, 'shoal.http.auth'],
  [/^[^.]+\.forwardauth\./, 'shoal.http.forward-auth'],
  [/^[^.]+\.ip(?:allow|white)list\./, 'shoal.http.allow'],
]

const NO_ROUTES: HttpRoutes = { routes: [], warnings: [], unsupported: [], newer: [] }

export interface RouteOptions {
  /** Target ports of the service's endpoint. The only one is taken when no label has a port. */
  readonly ports?: readonly number[]
}

/** Whether the service is to have routes, be its labels valid or not. */
export function isRouted(labels: Labels): boolean {
  return hasOwnLabels(labels) || hasTraefikRoutes(labels)
}

/** Whether the routes come from routers of Traefik without the label `traefik.enable`. */
export function isRoutedByDefault(labels: Labels): boolean {
  return !hasOwnLabels(labels) && lacksTraefikEnable(labels)
}

/**
 * The routes that a service's labels ask for: those of `shoal.http`, else those of Traefik.
 * @throws ShoalError `invalid-spec` for an invalid label, or one that protects the service and could not take effect
 */
export function readHttpRoutes(labels: Labels, { ports = [] }: RouteOptions = {}): HttpRoutes {
  const [port, ...others] = new Set(ports)
  const onlyPort = others.length === 0 ? port : undefined
  if (!hasOwnLabels(labels)) return hasTraefikRoutes(labels) ? readTraefikLabels(labels, onlyPort) : NO_ROUTES
  const routes = readOwnLabels(labels, onlyPort)
  refuseLostProtection(labels)
  const warnings = hasTraefikRoutes(labels) ? ['labels traefik.*: without effect beside those of shoal.http'] : []
  return { ...NO_ROUTES, routes, warnings }
}

function hasOwnLabels(labels: Labels): boolean {
  return Object.keys(labels).some(name => name === 'shoal.http' || name.startsWith('shoal.http.'))
}

/** Own labels replace those of Traefik. What protected the service there must have its counterpart. */
function refuseLostProtection(labels: Labels): void {
  if (!hasTraefikRoutes(labels)) return
  for (const [rest, label] of labelsUnder(labels, 'traefik.http.middlewares.'))
    for (const [kinds, own] of PROTECTION)
      if (kinds.test(rest) && labels[own] === undefined)
        throw badLabelText(label, `without effect beside labels of shoal.http; add ${own}, or leave it out`)
}
