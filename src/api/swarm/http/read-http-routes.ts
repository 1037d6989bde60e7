import { orReason, type Labels } from '../labels/label-values.ts'
import type { HttpRoute, HttpRoutes } from './http-route.ts'
import { badLabelText } from './http-values.ts'
import { LabelReport } from './label-report.ts'
import { readWithAdditions } from './own-additions.ts'
import { readOwnLabels } from './own-labels.ts'
import { isOwnLabel } from './own-names.ts'
import { labelsUnder } from './traefik/config.ts'
import { hasTraefikRouters, hasTraefikRoutes, lacksTraefikEnable, readTraefikLabels } from './traefik/labels.ts'
import { readTraefikRule } from './traefik/rule.ts'

/** Traefik's access control middlewares, each with its `shoal.http.*` equivalent. */
const PROTECTION: readonly (readonly [kinds: RegExp, own: string])[] = [
  [/^[^.]+\.(?:basic|digest)auth\./, 'shoal.http.auth'],
  [/^[^.]+\.forwardauth\./, 'shoal.http.forward-auth'],
  [/^[^.]+\.ip(?:allow|white)list\./, 'shoal.http.allow'],
]

export interface RouteOptions {
  /** Target ports of the service's endpoint. If there is exactly one, it is the default port of routes. */
  readonly ports?: readonly number[]
}

/** Whether the service's labels ask for routes, even if they are invalid. */
export function isRouted(labels: Labels): boolean {
  return hasOwnLabels(labels) || hasTraefikRoutes(labels)
}

/** Whether the routes come from routers of Traefik without the label `traefik.enable`. */
export function isRoutedByDefault(labels: Labels): boolean {
  return !hasOwnHost(labels) && lacksTraefikEnable(labels)
}

/**
 * The routes that a service's labels ask for: from the `shoal.http.*` labels if these name a host, else from Traefik's.
 * @throws ShoalError `invalid-spec` for an invalid label, or an access control label that could not take effect
 */
export function readHttpRoutes(labels: Labels, { ports = [] }: RouteOptions = {}): HttpRoutes {
  const [port, ...others] = new Set(ports)
  const onlyPort = others.length === 0 ? port : undefined
  const report = new LabelReport()
  if (!hasOwnLabels(labels))
    return report.toResult(hasTraefikRoutes(labels) ? readTraefikLabels(labels, onlyPort, report) : [])
  if (!hasOwnHost(labels) && hasTraefikRouters(labels))
    return report.toResult(readWithAdditions(labels, onlyPort, report))
  const routes = readOwnLabels(labels, onlyPort, report)
  if (hasTraefikRoutes(labels)) checkReplaced(labels, routes, report)
  return report.toResult(routes)
}

/** Whether Traefik's labels define routes, but `shoal.http.*` labels override them. */
export function replacesTraefik(labels: Labels): boolean {
  return hasOwnHost(labels) && hasTraefikRoutes(labels)
}

export function hasOwnHost(labels: Labels): boolean {
  return Object.keys(labels).some(name => /^shoal\.http(?:(?:\.routes\.[^.]+)?\.host)?$/.test(name))
}

function hasOwnLabels(labels: Labels): boolean {
  return Object.keys(labels).some(isOwnLabel)
}

/** `shoal.http.*` labels override Traefik's, so check that they cover each of its hosts and access controls. */
function checkReplaced(labels: Labels, routes: readonly HttpRoute[], report: LabelReport): void {
  const names = Object.keys(labels).map(name => name.replace(/^(shoal\.http)\.routes\.[^.]+/, '$1'))
  for (const [rest, label] of labelsUnder(labels, 'traefik.http.middlewares.'))
    for (const [kinds, shoalLabel] of PROTECTION)
      if (kinds.test(rest) && !names.includes(shoalLabel))
        throw badLabelText(label, `without effect beside labels of shoal.http; add ${shoalLabel}, or leave it out`)
  const hosts = new Set(routes.map(({ host }) => host))
  for (const [rest, label] of labelsUnder(labels, 'traefik.http.routers.')) {
    const matches = rest.endsWith('.rule') ? orReason(() => readTraefikRule(label)) : []
    const lost = (typeof matches === 'string' ? [] : matches).find(
      ({ host }) => host !== undefined && !hosts.has(host) && !hosts.has(host.replace(/^[^.]+/, '*')),
    )
    if (lost !== undefined)
      report.unsupported(
        label,
        `labels of shoal.http replace it, and lack ${lost.host}; add that host, or leave it out`,
      )
  }
}
