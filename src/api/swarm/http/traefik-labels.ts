import { similar } from '../../../base/closest.ts'
import type { Labels } from '../label-values.ts'
import { invalidSpec } from '../validate-annotations.ts'
import type { HttpRoutes } from './http-route.ts'
import { badLabelText, badValue, ROUTES_MAX, shown } from './http-values.ts'
import { joinFronts } from './join-fronts.ts'
import { TraefikMiddlewares } from './traefik-combined.ts'
import { labelsUnder, readTraefikConfig } from './traefik-config.ts'
import type { Warn } from './traefik-options.ts'
import { refuseUncovered } from './traefik-priorities.ts'
import { readTraefikRouter, type Front } from './traefik-routers.ts'
import { TraefikServices } from './traefik-services.ts'

const SECTIONS = ['enable', 'http', 'tcp', 'udp', 'tls', 'docker', 'swarm']
/** Labels of Traefik 1, which may have the name of a segment first. */
const VERSION_1 = /^(?:[^.]+\.)?(?:(?:frontend|backend)(?:\.|$)|(?:port|protocol|weight|domain)$)/

/** Whether Traefik would have routes for the service. An invalid `traefik.enable` counts as true. */
export function hasTraefikRoutes(labels: Labels): boolean {
  const [, enable] = labelsUnder(labels, 'traefik.enable').find(([rest]) => rest === '') ?? []
  if (enable !== undefined) return !/^(?:0|f|false)$/i.test(enable.value.trim())
  return ['http', 'tcp', 'udp'].some(protocol => labelsUnder(labels, `traefik.${protocol}.routers.`).length > 0)
}

/** Whether the service has routers but no label `traefik.enable`: Traefik with `exposedByDefault=false` skips it. */
export function lacksTraefikEnable(labels: Labels): boolean {
  return hasTraefikRoutes(labels) && !labelsUnder(labels, 'traefik.enable').some(([rest]) => rest === '')
}

/**
 * Makes routes of the labels of Traefik 2 and 3.
 * @param port the port that is taken when no label has one
 * @throws ShoalError `invalid-spec` for labels that are invalid, or protect the service as the ingress cannot
 */
export function readTraefikLabels(labels: Labels, port: number | undefined): HttpRoutes {
  const warnings = new Set<string>()
  const warn: Warn = text => warnings.add(text)
  checkOthers(labels, warn)
  const config = readTraefikConfig(labels)
  const middlewares = new TraefikMiddlewares(config.middlewares, warn)
  const services = new TraefikServices(config.services, port, warn)
  const fronts: Front[] = []
  for (const [name, options] of config.routers) {
    for (const front of readTraefikRouter(name, options, { services, middlewares, warn })) fronts.push(front)
    // Two routers, for plain HTTP and HTTPS, make one route.
    if (fronts.length > 2 * ROUTES_MAX) throw badLabelText(options.first, `a service has at most ${ROUTES_MAX} routes`)
  }
  if (fronts.length === 0) {
    const missing = 'label traefik.enable: no router; add traefik.http.routers.NAME.rule=Host(`app.example.com`)'
    if (config.services.size > 0) throw invalidSpec(missing)
    return { routes: [], warnings: [...warnings, missing], unsupported: [], newer: [] }
  }
  refuseUncovered(fronts)
  middlewares.warnOfUnused()
  services.warnOfUnused()
  return { routes: joinFronts(fronts, warn), warnings: [...warnings], unsupported: [], newer: [] }
}

/** Traefik reads no other labels, and many have a name for constraints there. */
function checkOthers(labels: Labels, warn: Warn): void {
  for (const [rest, label] of labelsUnder(labels, 'traefik.')) {
    const [section = ''] = rest.split('.', 1)
    if (rest === 'enable' && !/^(?:[01tf]|true|false)$/i.test(label.value.trim()))
      throw badValue(label, 'true or false')
    if (!SECTIONS.includes(section) && VERSION_1.test(rest)) {
      warn(`label ${shown(label.name)}: accepted without effect; it is for Traefik 1`)
      continue
    }
    const near = similar(section, SECTIONS, 1)
    if (near !== undefined) warn(`label ${shown(label.name)}: accepted without effect; did you mean traefik.${near}?`)
  }
}
