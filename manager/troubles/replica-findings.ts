/** The catch-all for services: fewer replicas serve than are wanted, whatever the cause. */
import { namesMissingDisk } from '../../src/api/engine/missing-disk.ts'
import { nodeName } from '../../src/api/dashboard/rows.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import { readPatchMark } from '../../src/api/swarm/labels/node-labels.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import { isComposeService } from '../../src/api/swarm/stack.ts'
import { hostEndOf } from '../../src/api/swarm/status-messages.ts'
import { isAtMost, isInitializing, stateOf } from '../../src/api/swarm/task-state.ts'
import { safeError, troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import type { StoreView } from '../store/object-store.ts'
import { hasFailed, lastEnded, startedMs } from './crash-history.ts'
import { MINUTE_MS, SECOND_MS, serviceSubject, type Finding, type DetectionContext } from './finding.ts'
import { nodeOutageIds, MAINTENANCE_GRACE_MS } from './node-findings.ts'
import { countReplicas } from './replica-count.ts'
import { explainFailure, taskDetails, whyNotRestarted, type Explanation } from './task-failure.ts'
import { serviceOutageIds } from './task-findings.ts'
import type { ServiceTaskSummary } from './task-summary.ts'

/**
 * Delays until missing replicas are listed (`graceMs`) and raise an alert (`tellAfterMs`). Longer than those of more
 * specific troubles, which are thus listed first.
 */
const OUTAGE = { graceMs: 40 * SECOND_MS, tellAfterMs: 2 * MINUTE_MS }
/**
 * Delays for reporting a slow start: a first start, or one beside serving replicas. They count per task, so a long
 * rolling update is not reported.
 */
const START = { graceMs: MINUTE_MS, tellAfterMs: 5 * MINUTE_MS }

/** Reports a service that is down or degraded. @param lastCrash the service's most recently crashed task */
export function replicaFindings(
  context: DetectionContext,
  summary: ServiceTaskSummary,
  lastCrash: Task | undefined,
): readonly Finding[] {
  const { view, nowMs } = context
  const { service, starting } = summary
  // Skip jobs and scheduled services, whose tasks are meant to end.
  if (hasRuns(service)) return []
  const { serving, wanted, ended, figure } = countReplicas(context, summary)
  if (serving >= wanted) return []
  const subject = serviceSubject(service)
  const [oldest] = starting
  const isNormalStartup =
    oldest !== undefined &&
    serving + starting.length >= wanted &&
    !summary.isRetrying &&
    // A task in its restart delay is not starting, also after an exit with status 0.
    starting.every(task => startedMs(task) <= nowMs) &&
    (serving > 0 || oldest.restart === undefined)
  if (isNormalStartup && nowMs - startedMs(oldest) < START.graceMs) return []
  const isRetry = oldest === undefined || (summary.isRetrying && nowMs - startedMs(oldest) < OUTAGE.graceMs)
  const last = lastEnded(ended) ?? (isRetry ? lastCrash : undefined)
  const id = troubleId('replicas-missing', service.id)
  return [
    {
      kind: 'replicas-missing',
      key: service.id,
      subject,
      ...(isNormalStartup ? { ...START, sinceMs: startedMs(oldest), holdMs: 0 } : OUTAGE),
      // Delay the alert: "shoal machine patch" has already announced the services that stop with a node.
      ...(isPatching(view) && ended.length === 0 && { tellAfterMs: MAINTENANCE_GRACE_MS }),
      isSymptom: true,
      isCritical: serving === 0,
      causedBy: [
        troubleId('update-paused', service.id),
        ...serviceOutageIds(service.id).filter(other => other !== id),
        ...ended.flatMap(({ nodeId }) => nodeOutageIds(nodeId)),
        ...starting.flatMap(({ nodeId, status }) =>
          namesMissingDisk(status?.err ?? '') ? troubleId('disk-missing', nodeId) : [],
        ),
      ],
      taskId: (last ?? oldest)?.id,
      title: `Service ${subject.name} is ${serving === 0 ? 'down' : 'degraded'}`,
      figure,
      ...(last === undefined
        ? explainStart(view, subject.name, oldest)
        : explainEnd(view, subject.name, last, serving)),
    },
  ]
}

function isPatching(view: StoreView): boolean {
  return view.list('node').some(({ spec }) => readPatchMark(spec?.annotations?.labels) !== undefined)
}

function onNode(view: StoreView, { nodeId }: Task): string {
  const node = view.get('node', nodeId)
  return node === undefined ? '' : ` on ${nodeName(node)}`
}

function explainEnd(view: StoreView, name: string, task: Task, serving: number): Explanation {
  const { condition, attemptsMax } = restartPolicyOf(task.spec?.restart)
  const isComplete = stateOf(task) === 'complete'
  if (hasFailed(task) || (isComplete && condition === 'any')) return explainFailure(view, task)
  const end = isComplete ? 'exited with status 0' : `was ${hostEndOf(task) ?? 'stopped'}`
  if (!isComplete && condition !== 'none' && attemptsMax > 0)
    return {
      cause: `A task${onNode(view, task)} ${end}. ${whyNotRestarted(task)} ${taskDetails(task)}`,
      remedy: `Start it again, without that limit: "shoal service update --force --restart-max-attempts 0 ${name}".`,
    }
  // `shoal up` starts a service again only if none of its tasks runs.
  const orUp = serving === 0 ? '"shoal up", or ' : ''
  return {
    cause:
      `A task${onNode(view, task)} ${end}, and the restart condition "${condition}" does not replace it. ` +
      taskDetails(task),
    // A Compose service may be a migration, which must not be restarted after it has succeeded.
    remedy: isComposeService(task.serviceAnnotations)
      ? `Start it again with ${orUp}"shoal service update --force ${name}".`
      : 'Start it again, and have it restarted in future: ' +
        `"shoal service update --force --restart-condition any ${name}". ` +
        'If it is meant to end, make it a job.',
  }
}

function explainStart(view: StoreView, name: string, task: Task | undefined): Explanation {
  const remedy = `See "shoal service ps --no-trunc ${name}" and "shoal service logs ${name}".`
  if (task === undefined) return { cause: 'No task has been created for the missing replicas.', remedy }
  const [state, error = ''] = [stateOf(task), task.status?.err]
  if (task.waitsFor !== undefined) return { cause: `A task is waiting for ${task.waitsFor}.`, remedy }
  if (isAtMost(state, 'pending'))
    return { cause: `A task has no node. ${safeError(error)}`, remedy: `See why in "shoal task why ${name}".` }
  if (isInitializing(task))
    return {
      cause: `A task${onNode(view, task)} is initialising or recovering its data. ` + taskDetails(task),
      remedy: `Wait for it, since a stop could leave the data incomplete. See "shoal service logs ${name}".`,
    }
  const step = state === 'starting' ? 'has started, but is not healthy yet' : `is still in the state "${state}"`
  return {
    cause: `A task${onNode(view, task)} ${step}. ${safeError(error)} ${taskDetails(task)}`,
    remedy,
  }
}
