import type { Service } from '../../src/api/generated/objects.ts'
import type { ResponseCount } from '../../src/api/generated/troubles.ts'
import { replicasOf } from '../../src/api/swarm/defaults.ts'
import { middlewareNames } from '../../src/api/swarm/http/route-parts.ts'
import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { doNearlyAllFail, doRequestsFail, hasManyFailures } from '../../src/api/swarm/trouble/failing-requests.ts'
import { MINUTE_MS, SECOND_MS, serviceSubject, repeatIfOpen, type Finding, type DetectionContext } from './finding.ts'
import { serviceOutageIds } from './task-findings.ts'

/** Grace period for HTTP errors during an update. Stopping the only task first causes errors until the new one runs. */
const UPDATE_GRACE_MS = 5 * MINUTE_MS

/** Reports services with a high rate of 5xx responses or unanswered requests at the ingress. */
export function responseFindings(
  context: DetectionContext,
  counts: readonly ResponseCount[],
  routes: ServiceRoutes,
): readonly Finding[] {
  return counts.flatMap((count): readonly Finding[] => {
    const { service: name, total, errors, unanswered = 0 } = count
    const service = context.view.findByName('service', name)
    if (service === undefined || areErrorsExpected(service, routes)) return []
    const id = troubleId('http-errors', service.id)
    const causedBy = [troubleId('update-paused', service.id), ...serviceOutageIds(service.id)]
    // Keep an open trouble while there are no requests: lack of traffic does not prove recovery.
    if (total === 0) return repeatIfOpen(context, id).map(each => ({ ...each, causedBy, holdMs: 0 }))
    if (!(context.open.has(id) ? hasManyFailures(count) : doRequestsFail(count))) return []
    const failNearlyAll = doNearlyAllFail(count)
    // The grace period exceeds the nodes' sampling window, so that a single burst of errors is not reported.
    const graceMs = service.updateStatus?.state === 'updating' ? UPDATE_GRACE_MS : MINUTE_MS
    return [
      {
        kind: 'http-errors',
        key: service.id,
        subject: serviceSubject(service),
        graceMs,
        holdMs: 15 * SECOND_MS,
        isCritical: failNearlyAll,
        causedBy,
        effect: 'Services whose requests fail',
        ...(unanswered > errors ? explainUnanswered(name, failNearlyAll) : explainErrors(name, failNearlyAll)),
      },
    ]
  })
}

type Explanation = Pick<Finding, 'title' | 'figure' | 'cause' | 'remedy'>

function explainErrors(name: string, failNearlyAll: boolean): Explanation {
  return {
    title: `Requests to ${name} fail`,
    figure: failNearlyAll ? 'nearly all responses are errors' : undefined,
    cause: `${failNearlyAll ? 'Nearly all' : 'Many'} of its responses through the HTTP ingress have a status from 500.`,
    remedy:
      `"shoal service why ${name}" looks for the cause. "shoal ingress check" tells a wrong port from errors of the ` +
      `application; for those see "shoal ingress logs --status 5xx ${name}".`,
  }
}

function explainUnanswered(name: string, failNearlyAll: boolean): Explanation {
  return {
    title: `Requests to ${name} get no answer`,
    figure: failNearlyAll ? 'it hangs or is overloaded' : undefined,
    cause: `${failNearlyAll ? 'Nearly all' : 'Many'} of its visitors get no response through the HTTP ingress.`,
    remedy: `"shoal service why ${name}" looks for the cause.`,
  }
}

/** Whether 5xx responses are expected: the service is scaled to 0, has no route, or shows a maintenance page. */
function areErrorsExpected(service: Service, routes: ServiceRoutes): boolean {
  if (service.spec?.global === undefined && replicasOf(service.spec) === 0) return true
  const serviceRoutes = routes.of(service)
  return serviceRoutes.length === 0 || serviceRoutes.some(route => middlewareNames(route).includes('maintenance'))
}
