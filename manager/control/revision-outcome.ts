/** Derives the outcome of a stack revision from the stored rollouts of its services, and what its addresses did. */
import type { Outcome, Service, StackRevision } from '../../src/api/generated/objects.ts'
import { addressFault, type AddressFault } from '../../src/api/swarm/address-report.ts'
import { replicasOf } from '../../src/api/swarm/defaults.ts'
import { haveSameTasks, lastGoodOf } from '../../src/api/swarm/last-good.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { isJobMode, isTaskServing, serviceMode } from '../../src/api/swarm/task-state.ts'
import { ERRORS_REMEDY } from '../../src/api/swarm/trouble/start-remedy.ts'
import { isSameData } from '../../src/base/same-data.ts'
import { isMigration } from '../start-order/condition.ts'
import { isRestartDue } from '../start-order/start-order.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { revisionState, rolloutOf, runningOutcome } from '../store/rollout.ts'
import { clientSpecOf, nameOf, stackObjects } from '../store/stack-objects.ts'
import { verdictOf } from '../store/verdict.ts'
import { hasRunWell } from './replace-spec.ts'
import { hasVersionOf } from './revision-content.ts'

type Verdict = Pick<Outcome, 'state'> & Partial<Pick<Outcome, 'reason' | 'service' | 'taskId' | 'cause' | 'remedy'>>

/** @param hasPassed lets a rollout that still runs count as succeeded */
export function judgeRevision(
  view: StoreView,
  name: string,
  revision: StackRevision,
  hasPassed: (service: Service) => boolean = () => false,
): Verdict {
  const { services } = stackObjects(view, name)
  const [names, awaitedNames] = [new Set(services.map(nameOf)), new Set(revision.awaited)]
  const removed = revision.awaited.find(each => !names.has(each))
  if (removed !== undefined) return { state: 'superseded', reason: `the service ${removed} was removed` }
  // Also await services that a dependency's update has restarted since the revision began (`followedUntilMs`).
  const awaited = services.filter(
    service => awaitedNames.has(nameOf(service)) || (service.followedUntilMs ?? 0) > revision.createdAtMs,
  )
  // A service that has only waited for a failed one is blamed last.
  const hasWaited = (service: Service): number => Number(rolloutOf(service).cause === 'dependency')
  const [failed] = awaited
    .filter(service => rolloutOf(service).state === 'failed')
    .toSorted((a, b) => hasWaited(a) - hasWaited(b) || rolloutOf(a).endedAtMs - rolloutOf(b).endedAtMs)
  if (failed !== undefined) return failureOf(failed)
  const isRunning = awaited.some(service => rolloutOf(service).state === 'running' && !hasPassed(service))
  if (isRunning || services.some(service => isRestartDue(view, service))) return { state: 'running' }
  const { report } = revision.addressCheck ?? {}
  const fault = addressFault(report)
  if (fault === undefined) return { state: 'succeeded' }
  const { service, reason, status } = fault
  const remedy = status === undefined ? undefined : ERRORS_REMEDY
  if (report?.isFinal === true) return { state: 'failed', cause: 'address', service, reason, remedy }
  // The requests are repeated only for a revision that has not ended.
  return { state: revision.outcome?.state === 'running' ? 'running' : 'succeeded' }
}

/** The service that the revision has changed, and whose address has not answered. */
export function blamedService(revision: StackRevision | undefined): string | undefined {
  const fault = addressFault(revision?.addressCheck?.report)
  return revision?.awaited.find(name => name === fault?.service)
}

/** Whether only an address has failed the revision, and by no fault of its changes, so that a rollback cannot help. */
export function hasFailedBlamelessly(revision: StackRevision): boolean {
  const fault = failedAddress(revision)
  // An error is a fault only where the revision has caused it, perhaps in a service behind the one that answers.
  return fault !== undefined && fault.status === undefined && blamedService(revision) === undefined
}

/** The fault of an address, if that is what has failed the revision. */
export function failedAddress({ addressCheck, outcome }: StackRevision): AddressFault | undefined {
  const fault = addressFault(addressCheck?.report)
  // Versions up to 0.5.0 store no cause.
  return (outcome?.cause === undefined ? outcome?.reason === fault?.reason : outcome.cause === 'address')
    ? fault
    : undefined
}

function failureOf(service: Service): Verdict {
  const { reason, taskId, cause, remedy } = rolloutOf(service)
  return { state: 'failed', service: nameOf(service), reason, taskId, cause, remedy }
}

/** The revision with its final outcome, and with the services whose versions have not run well by now. */
export function endedRevision(
  view: StoreView,
  revision: StackRevision,
  verdict: Verdict,
  nowMs: number,
): StackRevision {
  const { unconfirmed, onFailure, ...rest } = revision
  const unproven = revision.services.flatMap(spec => {
    const service = view.findByName('service', nameOf({ spec }))
    if (service === undefined)
      return revision.awaited.includes(nameOf({ spec })) ? [[nameOf({ spec }), true] as const] : []
    const mark = hasVersionOf(view, revision, service)
      ? unprovenMarkOf(view, service, nowMs)
      : service.rollout?.isRolledBack || undefined
    return mark === undefined ? [] : [[nameOf(service), mark] as const]
  })
  return {
    ...rest,
    outcome: { ...(revision.outcome ?? runningOutcome(view, revision.createdAtMs)), ...verdict, endedAtMs: nowMs },
    unproven: Object.fromEntries(unproven),
    ...(verdict.state !== 'succeeded' && { unapproved: true, unconfirmed }),
    ...(verdict.state === 'failed' && { onFailure }),
  }
}

/**
 * The service's entry in `unproven`: true if its version was tried, false if it has no replicas. Undefined if the
 * version has run well, or a rollback has restored it.
 */
function unprovenMarkOf(view: StoreView, service: Service, nowMs: number): boolean | undefined {
  const isRestored = service.restoredSpecVersion === service.specVersion && rolloutOf(service).state !== 'failed'
  if (isRestored || (hasRunWell(view, service, nowMs) && !isUnfinishedMigration(view, service))) return undefined
  return service.spec?.replicated === undefined || replicasOf(service.spec) > 0
}

/**
 * Whether the service is a migration (another service waits for it to complete) that has not succeeded yet. Outlasting
 * the monitor period is not enough.
 */
function isUnfinishedMigration(view: StoreView, service: Service): boolean {
  return rolloutOf(service).state !== 'succeeded' && isMigration(view, service)
}

/** Updates `unproven`: since the revision ended, a service's version may have been tried, or have run well. */
export function withUpdatedUnproven(view: StoreView, revision: StackRevision, nowMs: number): StackRevision {
  const marks = Object.entries(revision.unproven).flatMap(([name, wasTried]) => {
    const service = view.findByName('service', name)
    if (service === undefined) return [[name, wasTried] as const]
    if (!hasVersionOf(view, revision, service))
      return isProvenLate(view, revision, service, nowMs) ? [] : [[name, wasTried] as const]
    return lastGoodOf(service) === undefined && !isUnfinishedMigration(view, service)
      ? []
      : [[name, wasTried || replicasOf(service.spec) > 0] as const]
  })
  const unproven = Object.fromEntries(marks)
  return isSameData(unproven, revision.unproven) ? revision : { ...revision, unproven }
}

/**
 * Whether the service's version of a superseded revision still serves, and has passed since. That counts only while the
 * service has no last good spec, because a rollback could otherwise only choose among versions that have failed.
 */
function isProvenLate(view: StoreView, revision: StackRevision, service: Service, nowMs: number): boolean {
  const { spec } = service
  const good = lastGoodOf(service)
  if (revision.outcome?.state !== 'superseded' || spec === undefined) return false
  if (good === undefined || good.spec !== undefined) return false
  return view.tasksOfService(service.id).some(task => {
    if (!isTaskServing(task) || verdictOf(view, service, task, nowMs) !== 'passed') return false
    const asStarted = { ...spec, task: task.spec, endpoint: task.endpoint?.spec, annotations: task.serviceAnnotations }
    return hasVersionOf(view, revision, { ...service, spec: asStarted })
  })
}

/**
 * The stack's newest revision as it is to be stored if a change replaces it now: ended, and with any pending automatic
 * rollback cancelled. Call this before the change, because that resets the services' rollouts.
 */
export function replacedRevision(
  view: StoreView,
  name: string,
  reason: string,
  nowMs: number,
): StackRevision | undefined {
  const stack = view.get('stack', name)
  const last = stack?.revisions.at(-1)
  if (stack === undefined || last === undefined) return undefined
  const { onFailure, ...revision } = last
  if (revisionState(stack, last) !== 'running')
    return onFailure === undefined ? last : { ...revision, rollbackNote: reason }
  const rolledBackService = last.awaited
    .flatMap(each => view.findByName('service', each) ?? [])
    .find(each => each.rollout?.isRolledBack)
  const hasPassed = (service: Service): boolean =>
    hasRunWell(view, service, nowMs) && !isJobMode(serviceMode(service)) && !isMigration(view, service)
  const verdict =
    rolledBackService === undefined ? judgeRevision(view, name, last, hasPassed) : failureOf(rolledBackService)
  return endedRevision(view, revision, verdict.state === 'running' ? { state: 'superseded', reason } : verdict, nowMs)
}

/** Runs a user's change of one service. If it replaces a version that a revision awaits, that revision ends. */
export function endingRevision<T>(tx: StoreTx, service: Service, nowMs: number, change: () => T): T {
  const name = stackOf(service.spec?.annotations) ?? ''
  const last = tx.get('stack', name)?.revisions.at(-1)
  const isAwaited = last?.awaited.includes(nameOf(service)) === true
  const replaced = isAwaited ? replacedRevision(tx, name, `${nameOf(service)} was changed by hand`, nowMs) : last
  const result = change()
  const [stack, next] = [tx.get('stack', name), tx.get('service', service.id)]
  if (stack === undefined || replaced === undefined || replaced === last || next === undefined) return result
  const isStopped = next.spec?.replicated?.replicas === 0 && service.spec?.replicated?.replicas !== 0
  // Any change erases the service's record of a rolled-back update, so the revision must store that failure now.
  const hidesFailure = service.rollout?.isRolledBack === true && next.rollout?.isRolledBack !== true
  if (isStopped || hidesFailure || !haveSameTasks(clientSpecOf(tx, service), clientSpecOf(tx, next)))
    tx.update('stack', { ...stack, revisions: stack.revisions.with(-1, replaced) })
  return result
}
