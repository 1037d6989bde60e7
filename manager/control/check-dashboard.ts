import { supports, versionNeeded, withVersions } from '../../src/api/swarm/capability.ts'
import type { HttpDashboard } from '../../src/api/generated/dispatcher.ts'
import { acmeSettings } from '../../src/api/swarm/http/acme-settings.ts'
import { dashboardOf, dashboardRoutes } from '../../src/api/swarm/http/dashboard-route.ts'
import { hasHttpIngress, isIngressNode } from '../../src/api/swarm/http/ingress-settings.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Cluster } from '../../src/api/generated/objects.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import type { StoreView } from '../store/object-store.ts'
import { ownCertificateFault } from './check-own-certificates.ts'

/**
 * Checks a new host name or certificate of the dashboard. Other changes pass, so the ingress can always be turned off.
 * @throws ShoalError `invalid-spec`
 */
export function checkDashboard(view: StoreView, next: Cluster): void {
  const [before, wanted] = [dashboardOf(view.cluster()), dashboardOf(next)]
  if (wanted === undefined || (wanted.host === before?.host && wanted.secret === before.secret)) return
  if (!hasHttpIngress(next))
    throw invalidSpec('the dashboard needs the HTTP ingress: add --acme-directory letsencrypt, or --http-ingress true')
  const fault =
    certificateFault(view, next, wanted) ?? hostConflictFault(view, next, wanted) ?? versionFault(view, next)
  if (fault !== undefined) throw invalidSpec(fault)
}

function certificateFault(view: StoreView, next: Cluster, dashboard: HttpDashboard): string | undefined {
  const { host, secret } = dashboard
  if (secret === '')
    return acmeSettings(next).directory === ''
      ? `the dashboard needs a certificate for ${host}: add --acme-directory letsencrypt, or --dashboard-secret NAME`
      : undefined
  if (view.findByName('secret', secret) !== undefined) return ownCertificateFault(view, dashboardRoutes(dashboard))
  return `secret ${secret} does not exist: create it from a file with the certificate of ${host}, its chain and its key`
}

function hostConflictFault(view: StoreView, next: Cluster, { host }: HttpDashboard): string | undefined {
  const routes = new ServiceRoutes()
  const rival = view.list('service').find(service => routes.served(service, next).some(route => route.host === host))
  return (
    rival && `service ${rival.spec?.annotations?.name ?? ''} has ${host}, and the dashboard needs a name of its own`
  )
}

function versionFault(view: StoreView, next: Cluster): string | undefined {
  const older = view
    .list('node')
    .filter(node => node.description !== undefined && !supports(node, 'ingress-dashboard'))
    .filter(node => node.role === 'manager' || isIngressNode(next, node))
  if (older.length === 0) return undefined
  const needed = `${versionNeeded('ingress-dashboard')} on the managers and on the nodes of the HTTP ingress`
  return `the dashboard needs ${needed}; upgrade ${withVersions(older)}`
}
