import type { Labels } from '../labels/label-values.ts'
import type { HttpRoute, HttpTarget, HttpTls } from './http-route.ts'
import type { HttpStep, Maintenance } from './http-step.ts'
import { badLabelText } from './http-values.ts'
import type { LabelReport } from './label-report.ts'
import { readMaintenance, readTls } from './own-middlewares.ts'
import { isOwnLabel, labelSets, OwnLabelSet, PREFIX } from './own-names.ts'
import { readOwnTransport, TRANSPORT_NAMES } from './own-transport.ts'
import { hasTraefikRoutes, readTraefikLabels } from './traefik/labels.ts'

/** The `shoal.http.*` labels that may be combined with Traefik labels, because Traefik has none for these settings. */
const ADDITIONS = ['tls', ...TRANSPORT_NAMES, 'maintenance', 'maintenance-allow', 'assets']
/** Steps that also apply to the maintenance page, as they do in `shoal.http.*` routes. */
const BEFORE_MAINTENANCE: readonly HttpStep['kind'][] = ['responseHeaders', 'allow', 'cors']

/**
 * Builds routes from Traefik's labels, and applies the additional `shoal.http.*` labels to them.
 * @throws ShoalError `invalid-spec`, also for a label that requires `shoal.http.host`
 */
export function readWithAdditions(labels: Labels, port: number | undefined, report: LabelReport): readonly HttpRoute[] {
  const set = additionsOf(labels, report)
  const tls = set.read('tls', readTls) ?? 'auto'
  const maintenance = readMaintenance(set)
  const routes = hasTraefikRoutes(labels) ? readTraefikLabels(labels, port, report, tls === 'auto') : []
  if (typeof tls === 'object' && routes.length > 0 && routes.every(route => route.tls === 'off'))
    throw badLabelText({ name: `${PREFIX}tls` }, 'no router has HTTPS; add traefik.http.routers.NAME.tls=true')
  const speaksTls = routes.length === 0 || routes.some(({ protocol }) => protocol === 'https')
  const transport = readOwnTransport(set.read, speaksTls ? 'https' : 'http', "the Traefik service's server.scheme")
  return routes.map(each => {
    const route = { ...withTls(each, tls), ...transport }
    if (maintenance === undefined) return route
    const plain =
      route.plain === undefined || route.redirect ? {} : { plain: withMaintenance(route.plain, maintenance) }
    return { ...withMaintenance(route, maintenance), ...plain }
  })
}

function additionsOf(labels: Labels, report: LabelReport): OwnLabelSet {
  const [set = new OwnLabelSet(PREFIX, new Map())] = labelSets(labels, report)
  for (const name of Object.keys(labels).filter(isOwnLabel)) {
    if (!ADDITIONS.includes(name.slice(PREFIX.length)))
      throw badLabelText(
        { name },
        `it needs ${PREFIX}host, which replaces all labels of Traefik, with their paths and middlewares; write it as ` +
          `a label of Traefik, or move all settings to shoal.http. ` +
          `Only ${ADDITIONS.join(', ')} apply to Traefik's routers`,
      )
    report.needsNewerNodes({ name })
  }
  return set
}

/** With `off`, the HTTPS router's target is served over plain HTTP, with all its middlewares. */
function withTls(route: HttpRoute, tls: HttpTls): HttpRoute {
  if (route.tls === 'off') return route
  if (tls !== 'off') return { ...route, tls }
  const { plain: _, ...rest } = route
  return { ...rest, tls, redirect: false }
}

function withMaintenance<Target extends HttpTarget>(target: Target, maintenance: Maintenance): Target {
  const { steps = [] } = target.middlewares
  const at = steps.findIndex(({ kind }) => !BEFORE_MAINTENANCE.includes(kind))
  const all = steps.toSpliced(at === -1 ? steps.length : at, 0, { kind: 'maintenance', ...maintenance })
  return { ...target, middlewares: { ...target.middlewares, steps: all } }
}
