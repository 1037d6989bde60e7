import { similar } from '../../../../base/text/closest.ts'
import type { Labels } from '../../labels/label-values.ts'
import type { HttpRoute } from '../http-route.ts'
import { badLabelText, badValue, ROUTES_MAX } from '../http-values.ts'
import { mergeRouters } from '../merge-routers.ts'
import type { LabelReport } from '../label-report.ts'
import { TraefikMiddlewares } from './combined.ts'
import { labelsUnder, readTraefikConfig } from './config.ts'
import { applyPriorities } from './priorities.ts'
import { readTraefikRouter, type RouterBinding } from './routers.ts'
import { TraefikServices } from './services.ts'

const SECTIONS = ['enable', 'http', 'tcp', 'udp', 'tls', 'docker', 'swarm']
/** Matches Traefik 1 labels, with or without a segment name: `traefik.port`, `traefik.SEGMENT.port`. */
const VERSION_1 = /^(?:[^.]+\.)?(?:(?:frontend|backend)(?:\.|$)|(?:port|protocol|weight|domain)$)/

/** Whether Traefik would have routes for the service. An invalid `traefik.enable` counts as true. */
export function hasTraefikRoutes(labels: Labels): boolean {
  const [, enable] = labelsUnder(labels, 'traefik.enable').find(([rest]) => rest === '') ?? []
  if (enable !== undefined) return !/^(?:0|f|false)$/i.test(enable.value.trim())
  return ['http', 'tcp', 'udp'].some(protocol => labelsUnder(labels, `traefik.${protocol}.routers.`).length > 0)
}

/** Whether the service has router labels, even if they are disabled. */
export function hasTraefikRouters(labels: Labels): boolean {
  return labelsUnder(labels, 'traefik.http.routers.').length > 0
}

/** Whether the service has routers but no label `traefik.enable`: Traefik with `exposedByDefault=false` skips it. */
export function lacksTraefikEnable(labels: Labels): boolean {
  return hasTraefikRoutes(labels) && !labelsUnder(labels, 'traefik.enable').some(([rest]) => rest === '')
}

/**
 * Builds routes from Traefik 2 and 3 labels.
 * @param port the default port, used if no label sets one
 * @throws ShoalError `invalid-spec` for invalid labels, or for access control that the ingress cannot enforce
 */
export function readTraefikLabels(
  labels: Labels,
  port: number | undefined,
  report: LabelReport,
  ordersCertificates = true,
): readonly HttpRoute[] {
  checkNonHttpLabels(labels, report)
  const config = readTraefikConfig(labels, report)
  const middlewares = new TraefikMiddlewares(config.middlewares, report)
  const services = new TraefikServices(config.services, port)
  const bindings: RouterBinding[] = []
  for (const [name, options] of config.routers) {
    for (const binding of readTraefikRouter(name, options, { services, middlewares, ordersCertificates }))
      bindings.push(binding)
    // A route has up to four bindings: two routers can merge into it, each on both plain HTTP and HTTPS.
    if (bindings.length > 4 * ROUTES_MAX)
      throw badLabelText(options.first, `a service has at most ${ROUTES_MAX} routes`)
  }
  if (bindings.length === 0) {
    const missing = 'no router; add traefik.http.routers.NAME.rule=Host(`app.example.com`)'
    if (config.services.size > 0) throw badLabelText({ name: 'traefik.enable' }, missing)
    report.noteNoRouter(missing)
    return []
  }
  middlewares.noteUnused()
  services.noteUnused()
  const routes = mergeRouters(applyPriorities(bindings, report), report)
  const [first] = bindings as [RouterBinding]
  if (routes.length > 2 * ROUTES_MAX) throw badLabelText(first.label, `a service has at most ${ROUTES_MAX} routes`)
  return routes
}

/**
 * Checks the labels outside `traefik.http`. Unknown ones are allowed: Traefik ignores them, and they are often used to
 * select services with its `constraints` option.
 */
function checkNonHttpLabels(labels: Labels, report: LabelReport): void {
  for (const [rest, label] of labelsUnder(labels, 'traefik.')) {
    const [section = ''] = rest.split('.', 1)
    if (rest === 'enable' && !/^(?:[01tf]|true|false)$/i.test(label.value.trim()))
      throw badValue(label, 'true or false')
    const near = similar(section, SECTIONS, 1)
    if (section === 'tls')
      report.unsupported(label, 'each host has its own certificate, and there is no default one; leave the label out')
    else if (!SECTIONS.includes(section) && VERSION_1.test(rest))
      report.note(label, 'no effect, as in Traefik 2 and 3; it is for Traefik 1')
    else if (near !== undefined) report.note(label, `no effect, as in Traefik; did you mean traefik.${near}?`)
  }
}
