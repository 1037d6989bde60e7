import type { OutcomeState, Service, Stack, Task } from '../../src/api/generated/objects.ts'
import { canReturnToLastGood } from '../../src/api/swarm/last-good.ts'
import { revisionCause, stackOf } from '../../src/api/swarm/stack.ts'
import { sentence, troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { failureOf } from '../../src/api/swarm/update-messages.ts'
import { groupBy } from '../../src/base/group-by.ts'
import type { StoreView } from '../store/object-store.ts'
import { revisionState } from '../store/rollout.ts'
import { endedMs, hasFailed } from './crash-history.ts'
import {
  EVENT_RETENTION_MS,
  MINUTE_MS,
  SECOND_MS,
  serviceSubject,
  repeatIfOpen,
  type Finding,
  type DetectionContext,
} from './finding.ts'
import { countReplicas } from './replica-count.ts'
import { explainFailure, taskDetails, type Explanation } from './task-failure.ts'
import type { ServiceTaskSummary } from './task-summary.ts'

/** Updates of a stack's services that start within this window count as one deployment. */
const DEPLOYMENT_WINDOW_MS = 10 * MINUTE_MS

const NEW_TASK = 'A task of the new version'
const ROLLBACK_STATES: Readonly<Record<OutcomeState, string>> = {
  running: ' and is being rolled back',
  succeeded: ' and was rolled back',
  failed: ', and so has its rollback',
  superseded: ', and its rollback did not finish',
}

/** Returns a service's most recent failed task since the given time. */
export type LastFailure = (serviceId: string, sinceMs: number) => Task | undefined

/** Reports updates that were paused by a failure, and automatic rollbacks of services and stacks. */
export function updateFindings(
  context: DetectionContext,
  summaries: readonly ServiceTaskSummary[],
  lastFailure: LastFailure,
): readonly Finding[] {
  const { view, nowMs } = context
  const stackRollbacks = view.list('stack').flatMap(stack => stackRollback(context, stack, summaries, lastFailure))
  const rolledBack = new Map(
    summaries.flatMap(summary =>
      isRolledBack(summary.service, nowMs) && !isRedeployed(view, summary.service)
        ? [[summary.service, summary] as const]
        : [],
    ),
  )
  const rollbacks = [...groupBy(rolledBack.keys(), ({ spec, id }) => stackOf(spec?.annotations) ?? id)].flatMap(
    ([name, all]) => {
      const sorted = all.toSorted((a, b) => startedMs(a) - startedMs(b))
      const stackRollbackIds = stackRollbacks
        .filter(({ subject }) => subject.name === name)
        .map(({ kind, key }) => troubleId(kind, key))
      return sorted.flatMap(service => {
        const first = sorted.find(other => startedMs(service) - startedMs(other) <= DEPLOYMENT_WINDOW_MS) ?? service
        const causedBy = [...stackRollbackIds, rollbackId(first)]
        const summary = rolledBack.get(service)
        const figure = summary && countReplicas(context, summary).figure
        return rollbackFindings(context, service, lastFailure).map(each => ({
          ...each,
          figure,
          causedBy,
          effect: 'Also rolled back',
        }))
      })
    },
  )
  return [
    ...summaries.flatMap(summary => pausedUpdateFindings(context, summary, lastFailure)),
    ...stackRollbacks,
    ...rollbacks,
  ]
}

/** Ids of the update troubles that would explain this task's failure. */
export function updateTroubleIds(service: Service, failed: Task): readonly string[] {
  const isOfFailedVersion = failed.specVersion > service.specVersion
  return [troubleId('update-paused', service.id), ...(isOfFailedVersion ? [rollbackId(service)] : [])]
}

function startedMs({ updateStatus }: Service): number {
  return updateStatus?.startedAtMs ?? 0
}

/** The trouble id of a rollback. It includes the start time, so that each rollback raises its own alert. */
function rollbackId(service: Service): string {
  return troubleId('rolled-back', `${service.id}@${startedMs(service)}`)
}

/** Whether an automatic rollback is running or recent. Unlike a manual rollback, it leaves no previous spec. */
function isRolledBack({ updateStatus: status, previousSpec }: Service, nowMs: number): boolean {
  if (status === undefined || previousSpec !== undefined) return false
  return (
    status.state === 'rollback-started' ||
    (status.state === 'rollback-completed' && nowMs < status.completedAtMs + EVENT_RETENTION_MS)
  )
}

/** Whether the service's stack was deployed again after its rollback, although that did not change the service. */
function isRedeployed(view: StoreView, service: Service): boolean {
  const last = view.get('stack', stackOf(service.spec?.annotations) ?? '')?.revisions.at(-1)
  return (last?.repeatedAtMs ?? 0) > startedMs(service)
}

/** Explains a failed update from the task named in its status, else the crash history, else the remaining tasks. */
function whyFailed(
  { view }: DetectionContext,
  service: Service,
  lastFailure: LastFailure,
): Explanation & { taskId?: string } {
  const { name } = serviceSubject(service)
  const { kind, taskId = '', detail = '' } = failureOf(service.updateStatus) ?? {}
  const named = view.get('task', taskId)
  const details = named === undefined ? '' : ` ${taskDetails(named)}`
  if (kind === 'no-progress')
    return {
      cause: `It made ${detail}.${details}`,
      remedy: `See why in "shoal service ps --no-trunc ${name}" and "shoal service logs ${name}".`,
      ...(named && { taskId }),
    }
  if (kind === 'http-errors')
    return {
      cause: `A new task failed: ${detail}.${details}`,
      remedy: `See why in "shoal ingress logs --status 5xx ${name}" and "shoal service logs ${name}".`,
      taskId,
    }
  if (kind === 'not-restarted')
    return { cause: sentence(detail), remedy: 'Its restart policy leaves the replica down.' }
  if (kind === 'obstacle' || kind === 'dependency')
    return { cause: sentence(detail), remedy: 'Its old tasks were left running.' }
  const task =
    (named !== undefined && hasFailed(named) ? named : undefined) ??
    lastFailure(service.id, startedMs(service)) ??
    view.tasksOfService(service.id).find(each => hasFailed(each) && endedMs(each) >= startedMs(service))
  if (task !== undefined) return { ...explainFailure(view, task, NEW_TASK), taskId: task.id }
  return { cause: 'A new task ended or became unhealthy.', remedy: `See why in "shoal service logs ${name}".` }
}

function pausedUpdateFindings(
  context: DetectionContext,
  summary: ServiceTaskSummary,
  lastFailure: LastFailure,
): readonly Finding[] {
  const { service } = summary
  const status = service.updateStatus
  if (status?.state.endsWith('paused') !== true || status.pausedByUser === true) return []
  const subject = serviceSubject(service)
  const why = whyFailed(context, service, lastFailure)
  const { serving, wanted, figure } = countReplicas(context, summary)
  const isRollback = status.state === 'rollback-paused'
  const back = canReturnToLastGood(service) ? `, or go back: "shoal service rollback --last-good ${subject.name}"` : ''
  const resume = `If the cause is gone: "shoal service resume ${subject.name}".`
  return [
    {
      ...why,
      kind: 'update-paused',
      key: service.id,
      subject,
      sinceMs: service.meta?.updatedAtMs,
      holdMs: 0,
      // Delay the alert: a deployment that waits for its result rolls the update back within this time.
      tellAfterMs: 30 * SECOND_MS,
      isCritical:
        (serving === 0 && wanted > 0) ||
        context.open.get(troubleId('update-paused', service.id))?.severity === 'critical',
      title: `The ${isRollback ? 'rollback' : 'update'} of ${subject.name} has failed and is paused`,
      figure,
      remedy: `${why.remedy} Then deploy a correction${back}. ${resume}`,
    },
  ]
}

function rollbackFindings(context: DetectionContext, service: Service, lastFailure: LastFailure): readonly Finding[] {
  const subject = serviceSubject(service)
  // Keep the recorded cause after the rollback: the failed task may be deleted, and later failures are unrelated.
  const isDone = service.updateStatus?.state === 'rollback-completed'
  const known = isDone ? context.open.get(rollbackId(service)) : undefined
  const title = `The update of ${subject.name} has failed and ${isDone ? 'was' : 'is being'} rolled back`
  if (known !== undefined)
    return repeatIfOpen(context, known.id).map(each => ({ ...each, title, cause: withoutEffects(each.cause) }))
  const why = whyFailed(context, service, lastFailure)
  return [
    {
      ...why,
      kind: 'rolled-back',
      key: `${service.id}@${startedMs(service)}`,
      subject,
      sinceMs: startedMs(service),
      holdMs: 0,
      isEvent: true,
      title,
      remedy: `${why.remedy} Then deploy a correction.`,
    },
  ]
}

/** Strips the list of effects from a cause text. Troubles inherited from another leader include that list. */
function withoutEffects(cause: string): string {
  return cause.replace(/ Also rolled back: .*/, '')
}

function stackRollback(
  context: DetectionContext,
  stack: Stack,
  summaries: readonly ServiceTaskSummary[],
  lastFailure: LastFailure,
): readonly Finding[] {
  const { id: name, revisions } = stack
  const [failed, revision] = [revisions.at(-2), revisions.at(-1)]
  if (
    !revision ||
    revisionCause(revision) !== 'automatic-rollback' ||
    context.nowMs > revision.createdAtMs + EVENT_RETENTION_MS
  )
    return []
  if (revision.repeatedAtMs !== undefined) return []
  const key = `${name}@${revision.number}`
  const title = `The deployment of stack ${name} has failed${ROLLBACK_STATES[revisionState(stack, revision)]}`
  const known = repeatIfOpen(context, troubleId('rolled-back', key))
  if (known.length > 0) return known.map(each => ({ ...each, title, holdMs: 0, cause: withoutEffects(each.cause) }))
  const [task] = summaries
    .filter(({ service }) => stackOf(service.spec?.annotations) === name)
    .flatMap(({ service }) => lastFailure(service.id, failed?.createdAtMs ?? 0) ?? [])
  const { cause, service = '', reason = '' } = failed?.outcome ?? {}
  const hasStarted = cause === 'address' || cause === 'http-errors'
  const why = task && !hasStarted && explainFailure(context.view, task, NEW_TASK)
  const what = cause === 'address' ? reason : hasStarted ? 'answered with errors' : 'did not start'
  const fault = `${service ? `Service ${service}` : 'A service'} ${what}.`
  return [
    {
      kind: 'rolled-back',
      key,
      subject: { type: 'stack', id: name, name },
      sinceMs: revision.createdAtMs,
      holdMs: 0,
      isEvent: true,
      taskId: task?.id,
      title,
      cause: why ? `Service ${task.serviceAnnotations?.name} did not start. ${why.cause}` : fault,
      remedy: `${why ? why.remedy : `See why in "shoal stack history ${name}".`} Then deploy a correction.`,
    },
  ]
}
