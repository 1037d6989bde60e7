import type { Service } from '../../src/api/generated/objects.ts'
import type { ResponseCount } from '../../src/api/generated/troubles.ts'
import { replicasOf } from '../../src/api/swarm/defaults.ts'
import { middlewareNames } from '../../src/api/swarm/http/route-parts.ts'
import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { doNearlyAllFail, doRequestsFail, hasManyFailures } from '../../src/api/swarm/trouble/failing-requests.ts'
import { hasManySlowed, hasSlowed, SLOWED_MS } from '../../src/api/swarm/trouble/slow-responses.ts'
import { MINUTE_MS, SECOND_MS, serviceSubject, repeatIfOpen, type Finding, type DetectionContext } from './finding.ts'
import { serviceOutageIds } from './task-findings.ts'

/** Grace period for HTTP errors during an update. Stopping the only task first causes errors until the new one runs. */
const UPDATE_GRACE_MS = 5 * MINUTE_MS
const HOLD_MS = 15 * SECOND_MS

/** Reports services whose requests through the ingress fail, get no answer, or have become slow. */
export function responseFindings(
  context: DetectionContext,
  counts: readonly ResponseCount[],
  routes: ServiceRoutes,
): readonly Finding[] {
  return counts.flatMap(count => {
    const service = context.view.findByName('service', count.service)
    if (service === undefined || areErrorsExpected(service, routes)) return []
    return [...errorFindings(context, service, count), ...slownessFindings(context, service, count)]
  })
}

function errorFindings(context: DetectionContext, service: Service, count: ResponseCount): readonly Finding[] {
  const { service: name, total, errors, unanswered = 0 } = count
  const id = troubleId('http-errors', service.id)
  const causedBy = [troubleId('update-paused', service.id), ...serviceOutageIds(service.id)]
  // Keep an open trouble while there are no requests: lack of traffic does not prove recovery.
  if (total === 0) return repeatIfOpen(context, id).map(each => ({ ...each, causedBy, holdMs: 0 }))
  if (!(context.open.has(id) ? hasManyFailures(count) : doRequestsFail(count))) return []
  const failNearlyAll = doNearlyAllFail(count)
  return [
    {
      kind: 'http-errors',
      key: service.id,
      subject: serviceSubject(service),
      graceMs: graceMsOf(service),
      holdMs: HOLD_MS,
      isCritical: failNearlyAll,
      causedBy,
      effect: 'Services whose requests fail',
      ...(unanswered > errors ? explainUnanswered(name, failNearlyAll) : explainErrors(name, failNearlyAll)),
    },
  ]
}

function slownessFindings(context: DetectionContext, service: Service, count: ResponseCount): readonly Finding[] {
  const { service: name, usuallyQuick = 0 } = count
  const id = troubleId('slow-responses', service.id)
  const causedBy = [troubleId('http-errors', service.id), ...serviceOutageIds(service.id)]
  // Only responses on the paths that used to be quick prove recovery.
  if (usuallyQuick === 0) return repeatIfOpen(context, id).map(each => ({ ...each, causedBy, holdMs: 0 }))
  if (!(context.open.has(id) ? hasManySlowed(count) : hasSlowed(count))) return []
  return [
    {
      kind: 'slow-responses',
      key: service.id,
      subject: serviceSubject(service),
      graceMs: graceMsOf(service),
      holdMs: HOLD_MS,
      causedBy,
      title: `Requests to ${name} have become slow`,
      cause: `Pages that used to come within a second now take ${SLOWED_MS / SECOND_MS} seconds or more.`,
      remedy: `"shoal service why ${name}" looks for the cause.`,
    },
  ]
}

/** The grace period exceeds the nodes' sampling window, so that a single burst is not reported. */
function graceMsOf({ updateStatus }: Service): number {
  return updateStatus?.state === 'updating' ? UPDATE_GRACE_MS : MINUTE_MS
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
