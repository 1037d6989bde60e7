import { supports, withVersions } from '../../src/api/swarm/capability.ts'
import { htpasswdLines, readHtpasswd, decodeTextFile, unusableLines } from '../../src/api/swarm/http/htpasswd.ts'
import { hasHttpIngress } from '../../src/api/swarm/http/ingress-settings.ts'
import { labelMistakes } from '../../src/api/swarm/http/label-mistakes.ts'
import { protectionNotes } from '../../src/api/swarm/http/protection.ts'
import { TAKES_ROUTES_FROM } from '../../src/api/swarm/http/route-conflicts.ts'
import { userSecretsOf } from '../../src/api/swarm/http/route-parts.ts'
import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { settleRoutes } from '../../src/api/swarm/http/settle-routes.ts'
import { exposureNote, isHidden } from '../../src/api/swarm/http/traefik/exposure.ts'
import type { Labels } from '../../src/api/swarm/labels/label-values.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import type { StoreView } from '../store/object-store.ts'
import { servedRoutes } from './check-http-routes.ts'
import { ownCertificateWarnings } from './check-own-certificates.ts'

const LINES_SHOWN = 5

/** Warns, on every change of a service, where the HTTP ingress does not serve it as its labels suggest. */
export function httpWarnings(
  view: StoreView,
  service: Service,
  routeCache: ServiceRoutes,
  nowMs: number,
): readonly string[] {
  const { spec } = service
  if (spec === undefined || !hasHttpIngress(view.cluster())) return []
  const read = servedRoutes(view, spec, routeCache)
  const labelWarnings = [
    ...exposureWarnings(view, spec.annotations?.labels ?? {}),
    ...[...labelMistakes(spec), ...protectionNotes(service, view.cluster(), routeCache)].map(
      ({ message, remedy }) => `${message}; ${remedy}`,
    ),
  ]
  if (typeof read !== 'object') return labelWarnings
  return [
    ...labelWarnings,
    ...read.unsupported.map(({ text }) => text),
    ...[...new Set(read.routes.flatMap(userSecretsOf))].flatMap(name => htpasswdWarnings(view, name)),
    ...ownCertificateWarnings(view, read.routes, nowMs),
    ...conflictWarnings(view, service, routeCache),
  ]
}

function exposureWarnings(view: StoreView, labels: Labels): readonly string[] {
  const note = exposureNote(labels, view.cluster())
  if (note === undefined) return []
  const older = view.list('node').filter(node => node.role === 'manager' && !supports(node, 'http-labels'))
  const isAtRisk = older.length > 0 && isHidden(labels, view.cluster())
  return [
    `${note.message}; ${note.remedy}`,
    ...(isAtRisk
      ? [`without traefik.enable=false they are served while one of these leads: ${withVersions(older)}`]
      : []),
  ]
}

function htpasswdWarnings(view: StoreView, name: string): readonly string[] {
  const lines = htpasswdLines(decodeTextFile(view.findByName('secret', name)?.spec?.data))
  if (readHtpasswd(lines).length === 0) return [`secret ${name} has no user who can log in, so its routes answer 503`]
  const numbers = unusableLines(lines)
  if (numbers.length === 0) return []
  const shown = `${numbers.slice(0, LINES_SHOWN).join(', ')}${numbers.length > LINES_SHOWN ? ' and more' : ''}`
  return [`secret ${name}: nobody can log in by line ${shown}; write each user as htpasswd -nB NAME prints it`]
}

/** Warns about routes and certificates that the service loses to others, and certificates that others lose to it. */
function conflictWarnings(view: StoreView, service: Service, routeCache: ServiceRoutes): readonly string[] {
  const cluster = view.cluster()
  const claimant = routeCache.claimant(service, cluster)
  const others = view
    .list('service')
    .flatMap(other => (other.id === claimant.id ? [] : routeCache.claimant(other, cluster)))
  const { served, lost, certificates, overruled } = settleRoutes([claimant, ...others])
  const ownRoutes = new Set<unknown>(claimant.routes)
  const isSourceMissing =
    claimant.takesFrom !== undefined && view.findByName('service', claimant.takesFrom) === undefined
  return [
    ...claimant.routes.flatMap(route => lost.get(route) ?? overruled.get(route) ?? []),
    ...served
      .filter(({ route }) => overruled.has(route) && ownRoutes.has(certificates.get(route.host)))
      .map(({ service: { name }, route }) => `service ${name}: ${overruled.get(route) ?? ''}`),
    ...(isSourceMissing
      ? [`label ${TAKES_ROUTES_FROM} has no effect: no service is called ${claimant.takesFrom ?? ''}`]
      : []),
  ]
}
