import { isDeepStrictEqual } from 'node:util'
import type { Task } from '../../src/api/generated/objects.ts'
import { diskStateOf } from '../../src/api/swarm/node-disk.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import {
  awaitedServicesIn,
  isMissedRun,
  isOverlappedRun,
  unmetRequirementsOf,
} from '../../src/api/swarm/status-messages.ts'
import { occupiesSlot, stateOf } from '../../src/api/swarm/task-state.ts'
import { isRecovering } from '../../src/api/swarm/trouble/crash-loop.ts'
import { counted, safeError, troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { unavailableVolumeIn } from '../../src/api/swarm/volume/volume-state.ts'
import { binarySize } from '../../src/base/human-size.ts'
import { hasHung } from '../store/verdict.ts'
import { endedMs, isLastingLoop, lastEnded, type SlotCrashes } from './crash-history.ts'
import {
  HOUR_MS,
  MINUTE_MS,
  SECOND_MS,
  serviceSubject,
  repeatIfOpen,
  type Finding,
  type DetectionContext,
} from './finding.ts'
import { nodeOutageIds } from './node-findings.ts'
import { countReplicas } from './replica-count.ts'
import { explainFailure, whyNotRestarted } from './task-failure.ts'
import { dueMs, hasSucceededBefore, isOfCurrentRun, type ServiceTaskSummary } from './task-summary.ts'
import { updateTroubleIds } from './update-findings.ts'

/** Grace period for pending tasks that wait for another service, or for their volume's data to arrive. */
const LONG_WAIT_GRACE_MS = 30 * MINUTE_MS

/** Ids of the troubles that would explain why a service does not work. */
export function serviceOutageIds(serviceId: string): readonly string[] {
  return (['tasks-stopped', 'run-failed', 'crash-loop', 'tasks-pending', 'replicas-missing'] as const).map(kind =>
    troubleId(kind, serviceId),
  )
}

/** Detects a service's crash loops, failed runs, and stopped or pending tasks. @param crashes by slot */
export function taskFindings(
  context: DetectionContext,
  summary: ServiceTaskSummary,
  crashes: ReadonlyMap<string, SlotCrashes> | undefined,
): readonly Finding[] {
  const loops = [...(crashes ?? [])].flatMap(([slot, series]) =>
    summary.retried.has(slot) && isLastingLoop(series, context.nowMs) ? series : [],
  )
  // Jobs, and scheduled services whose tasks end, are judged by their runs.
  const failures = hasRuns(summary.service)
    ? [...failedRun(context, summary, loops), ...stuckRun(context, summary)]
    : [...stoppedTaskFindings(context, summary), ...crashLoop(context, summary, loops)]
  return [...failures, ...pendingTaskFindings(context, summary)]
}

function crashLoop(
  context: DetectionContext,
  summary: ServiceTaskSummary,
  loops: readonly SlotCrashes[],
): readonly Finding[] {
  const { service, running } = summary
  const last = lastEnded(loops.map(series => series.last))
  if (last === undefined) return []
  const subject = serviceSubject(service)
  const { serving, wanted, figure } = countReplicas(context, summary)
  // The crash loop is over once the crashing version is gone and all replicas of another version serve.
  const hasVersion = (task: Task): boolean => occupiesSlot(task) && isDeepStrictEqual(task.spec, last.spec)
  if (serving >= wanted && !context.view.tasksOfService(service.id).some(hasVersion)) return []
  const disk = diskStateOf(context.view.get('node', last.nodeId)?.description)
  return [
    {
      kind: 'crash-loop',
      key: service.id,
      subject,
      sinceMs: loops.reduce((ms, { firstMs }) => Math.min(ms, firstMs), Infinity),
      holdMs: 0,
      tellAfterMs: MINUTE_MS,
      isRecovering: serving >= wanted && loops.every(series => isRecovering(series, context.nowMs)),
      // Critical if nothing serves, or no more tasks run than are crash-looping (those run only briefly). Stays
      // critical.
      isCritical:
        serving === 0 ||
        running <= loops.length ||
        context.open.get(troubleId('crash-loop', service.id))?.severity === 'critical',
      causedBy: [
        ...updateTroubleIds(service, last),
        troubleId('tasks-stopped', service.id),
        ...(disk?.level === 'full' ? [troubleId('disk-full', last.nodeId)] : []),
      ],
      ...(disk?.level === 'full' && { effect: 'Services that fail there' }),
      taskId: last.id,
      title: `Service ${subject.name} ${describeLoop(last)}`,
      figure,
      ...explainFailure(context.view, last),
    },
  ]
}

function describeLoop(last: Task): string {
  if (stateOf(last) === 'rejected') return 'cannot start'
  return hasHung(last) ? 'keeps failing its health check' : 'keeps crashing'
}

function stoppedTaskFindings(context: DetectionContext, summary: ServiceTaskSummary): readonly Finding[] {
  const { service, abandoned } = summary
  const last = lastEnded(abandoned)
  if (last === undefined) return []
  const subject = serviceSubject(service)
  const { cause, remedy } = explainFailure(context.view, last)
  const { serving, figure } = countReplicas(context, summary)
  return [
    {
      kind: 'tasks-stopped',
      key: service.id,
      subject,
      sinceMs: endedMs(last),
      graceMs: 10 * SECOND_MS,
      tellAfterMs: 30 * SECOND_MS,
      isCritical: serving === 0,
      causedBy: updateTroubleIds(service, last),
      taskId: last.id,
      title: `Service ${subject.name} has lost ${counted(abandoned.length, 'task')} for good`,
      figure,
      cause: `${cause} ${whyNotRestarted(last)}`,
      remedy: `${remedy} Then start it again: "shoal service update --force ${subject.name}".`,
    },
  ]
}

/** Reports a failed or missed run of a job or scheduled service, until a later run succeeds. */
function failedRun(
  context: DetectionContext,
  summary: ServiceTaskSummary,
  loops: readonly SlotCrashes[],
): readonly Finding[] {
  const { service, abandoned, isActive } = summary
  const last = lastEnded([
    ...abandoned,
    ...loops.map(series => series.last).filter(task => isOfCurrentRun(service, task)),
  ])
  const subject = serviceSubject(service)
  const base = { kind: 'run-failed', key: service.id, subject } as const
  const again = `To run it now: "shoal service update --force ${subject.name}".`
  const run = service.schedule === undefined ? `Job ${subject.name}` : `The scheduled run of ${subject.name}`
  if (last !== undefined) {
    const { cause, remedy } = explainFailure(context.view, last)
    const title = `${run} has failed`
    return [{ ...base, sinceMs: endedMs(last), taskId: last.id, title, cause, remedy: `${remedy} ${again}` }]
  }
  const message = service.schedule?.message ?? ''
  if (isMissedRun(message)) return [{ ...base, title: `${run} was missed`, cause: safeError(message), remedy: again }]
  const stillOpen = isActive ? repeatIfOpen(context, troubleId('run-failed', service.id)) : []
  return stillOpen.length > 0 && hasSucceededBefore(service, context.view.tasksOfService(service.id)) ? [] : stillOpen
}

/** Reports a run that has lasted a day, or an hour if it caused the next run to be skipped. */
function stuckRun({ view, nowMs }: DetectionContext, { service, running }: ServiceTaskSummary): readonly Finding[] {
  const isBlocking = isOverlappedRun(service.schedule?.message ?? '')
  const limitMs = isBlocking ? HOUR_MS : 24 * HOUR_MS
  const startedMs = ({ status }: Task): number => status?.appliedAtMs || nowMs
  const task = (running === 0 ? [] : view.tasksOfService(service.id)).find(
    each => occupiesSlot(each) && stateOf(each) === 'running' && nowMs >= startedMs(each) + limitMs,
  )
  if (task === undefined) return []
  const subject = serviceSubject(service)
  return [
    {
      ...{ kind: 'run-stuck', key: service.id, subject, taskId: task.id, sinceMs: startedMs(task) + limitMs },
      title: `A run of ${subject.name} has not ended for over ${isBlocking ? 'an hour' : 'a day'}`,
      cause: isBlocking ? 'Its next runs are skipped until it ends.' : 'It may hang.',
      remedy:
        `See "shoal service logs ${subject.name}". To replace it with a new run: ` +
        `"shoal service update --force ${subject.name}".`,
    },
  ]
}

function pendingTaskFindings(context: DetectionContext, summary: ServiceTaskSummary): readonly Finding[] {
  const { service, waiting, running } = summary
  const dueCount = waiting.findLastIndex(task => dueMs(task) <= context.nowMs) + 1
  const [first] = waiting
  if (dueCount === 0 || first === undefined) return []
  const subject = serviceSubject(service)
  const error = first.status?.err ?? ''
  // A pending task without an error is only waiting for the scheduler.
  const isExpectedWait = error === '' || first.waitsFor !== undefined || unavailableVolumeIn(error).isInTransfer
  const graceMs = isExpectedWait ? LONG_WAIT_GRACE_MS : 30 * SECOND_MS
  return [
    {
      kind: 'tasks-pending',
      key: service.id,
      subject,
      sinceMs: dueMs(first),
      graceMs,
      tellAfterMs: graceMs + 45 * SECOND_MS,
      isCritical: running === 0 && !hasRuns(service),
      causedBy: blockingTroubleIds(context, first),
      effect: 'Services with tasks that cannot run elsewhere',
      ...(first.waitsFor !== undefined && { effect: 'Services that wait for it' }),
      taskId: first.id,
      title: `${counted(dueCount, 'task')} of ${subject.name} ${dueCount === 1 ? 'is' : 'are'} pending`,
      figure: hasRuns(service) ? undefined : countReplicas(context, summary).figure,
      cause: `${safeError(error || 'it has not been placed yet')}${describeRequirements(first)}`,
      remedy: `"shoal task why ${subject.name}" says what each node lacks. Provide it, or ask for less.`,
    },
  ]
}

/** Describes the task's constraints and reservations, if the scheduler's error mentions them. */
function describeRequirements(task: Task): string {
  const { spec } = task
  const { nanoCpus = 0, memoryBytes = 0 } = spec?.resources?.reservations ?? {}
  const reserved = [
    ...(nanoCpus > 0 ? [`${nanoCpus / 1e9} CPUs`] : []),
    ...(memoryBytes > 0 ? [`${binarySize(memoryBytes, 4)} of memory`] : []),
  ]
  const unmet = unmetRequirementsOf(task)
  const requirements = [
    ...(unmet.constraints ? (spec?.placement?.constraints ?? []) : []),
    ...(unmet.resources ? reserved : []),
  ]
  return requirements.length === 0 ? '' : ` It asks for ${requirements.join(', ')}.`
}

function blockingTroubleIds({ view }: DetectionContext, task: Task): readonly string[] {
  if (task.waitsFor !== undefined)
    return awaitedServicesIn(task.waitsFor).flatMap(name => {
      const awaited = view.findByName('service', name)
      return awaited === undefined || awaited.id === task.serviceId ? [] : serviceOutageIds(awaited.id)
    })
  const error = task.status?.err ?? ''
  const home = unavailableVolumeIn(error).hostname
  const nodeIds = [
    view.get('task', task.restart?.predecessorId ?? '')?.nodeId,
    home && view.findByName('node', home)?.id,
  ]
  const full = unmetRequirementsOf(task).disk
    ? view.list('node').filter(({ description }) => (diskStateOf(description)?.level ?? 'filling') !== 'filling')
    : []
  const service = task.serviceAnnotations?.name
  const volumes = view
    .list('volume')
    .filter(({ users }) => users.some(user => user.service === service && user.slot === task.slot))
  return [
    ...volumes.map(({ id }) => troubleId('volume-lost', id)),
    ...nodeIds.flatMap(id => (id ? nodeOutageIds(id) : [])),
    ...full.map(({ id }) => troubleId('disk-full', id)),
  ]
}
