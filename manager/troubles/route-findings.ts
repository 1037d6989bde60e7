/** Routes that the HTTP ingress cannot serve. */
import { nodeName } from '../../src/api/dashboard/rows.ts'
import type { TroubleSubject } from '../../src/api/generated/troubles.ts'
import { hasHttpIngress, isIngressNode } from '../../src/api/swarm/http/ingress-settings.ts'
import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { settleRoutes } from '../../src/api/swarm/http/settle-routes.ts'
import { someNames, troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { MINUTE_MS, nodeSubject, SECOND_MS, serviceSubject, type Finding, type DetectionContext } from './finding.ts'
import type { ServiceTaskSummary } from './task-summary.ts'

export function routeFindings(
  { view }: DetectionContext,
  summaries: readonly ServiceTaskSummary[],
  routes: ServiceRoutes,
): readonly Finding[] {
  const cluster = view.cluster()
  if (!hasHttpIngress(cluster)) return []
  const routed = summaries.filter(({ service }) => routes.served(service, cluster).length > 0)
  if (routed.length === 0) return []
  const { lost, overruled } = settleRoutes(
    routed.map(({ service, serving }) => routes.claimant(service, cluster, serving > 0)),
  )
  const ofServices = routed.flatMap(({ service }) => {
    const [cause] = routes.served(service, cluster).flatMap(route => {
      if (lost.has(route)) return 'Another service has the same route.'
      if (overruled.has(route)) return 'Another service has chosen a different certificate for its host name.'
      const secret = typeof route.tls === 'object' ? route.tls.secret : undefined
      if (secret === undefined || view.findByName('secret', secret) !== undefined) return []
      return `The secret ${secret} with its certificate does not exist.`
    })
    const subject = serviceSubject(service)
    return cause === undefined
      ? []
      : brokenRouteFinding(service.id, subject, `A route of ${subject.name} does not work`, cause)
  })
  const subject = { type: 'cluster', id: cluster?.id ?? '', name: '' }
  const nodes = view.list('node').filter(node => isIngressNode(cluster, node))
  if (nodes.length === 0)
    return [
      ...ofServices,
      brokenRouteFinding(
        'nodes',
        subject,
        'No node serves the HTTP ingress',
        'No node has the label that --http-nodes names.',
      ),
    ]
  const faulty = nodes.filter(({ status, description }) => status?.state === 'ready' && description?.httpFaults.length)
  if (faulty[0] === undefined) return ofServices
  const title = `The HTTP ingress has a configuration error on ${someNames(faulty.map(nodeName))}`
  const ofNodes = brokenRouteFinding(
    'faults',
    nodeSubject(faulty[0]),
    title,
    'It cannot serve all routes as they are configured.',
  )
  return [...ofServices, { ...ofNodes, causedBy: ofServices.map(({ kind, key }) => troubleId(kind, key)) }]
}

function brokenRouteFinding(key: string, subject: TroubleSubject, title: string, cause: string): Finding {
  const remedy = '"shoal ingress ls" names the route, and what to change.'
  return {
    kind: 'route-broken',
    key,
    subject,
    graceMs: 30 * SECOND_MS,
    tellAfterMs: 2 * MINUTE_MS,
    title,
    cause,
    remedy,
  }
}
