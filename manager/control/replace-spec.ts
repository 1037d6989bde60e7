/** What a new spec does to a service's history (previous spec, last good spec) and to its unfinished update. */
import { awaitsApproval, hasUnfinishedUpdate } from '../../src/api/swarm/update-state.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import { replicasOf } from '../../src/api/swarm/defaults.ts'
import { haveSameTasks, lastGoodOf } from '../../src/api/swarm/last-good.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { hasFailedByItself, isJobMode, isTaskServing, isUnplaced, serviceMode } from '../../src/api/swarm/task-state.ts'
import { isSameData } from '../../src/base/same-data.ts'
import type { StoreView } from '../store/object-store.ts'
import { isUpToDate } from './is-up-to-date.ts'
import { nextSpecVersion } from '../store/spec-version.ts'
import { verdictOf } from '../store/verdict.ts'

/**
 * The service with a new spec. Scaling and a repeated deployment leave an unfinished update as it is, so that they
 * neither end a pause nor hide its failures. Any other change cancels it, and the orchestrator starts a new one.
 */
export function replaceSpec(
  view: StoreView,
  service: Service,
  spec: ServiceSpec,
  request: UpdateObjectRequest,
  nowMs: number,
): Service {
  const isScaled = replicasOf(spec) !== replicasOf(service.spec)
  if (continuesUpdate(service, spec) && (isScaled || !asksToRetry(service, request))) {
    const kept = { ...service, spec, lastGood: lastGoodOf(service) }
    return isScaled && !keepsPreviousSpec(service) ? { ...kept, ...asPrevious(service, false) } : kept
  }
  const { updateStatus: _cancelled, ...rest } = service
  const history = historyAfter(view, service, spec, nowMs)
  // A version that still awaits approval at a planned pause does not become `previousSpec`, or `docker service
  // rollback` would return to it.
  const historyToStore = awaitsApproval(service) ? { lastGood: history.lastGood } : history
  return { ...rest, ...historyToStore, spec, specVersion: nextSpecVersion(service, view.version) }
}

type History = Pick<Service, 'previousSpec' | 'previousSpecVersion' | 'previousSpecFailed' | 'lastGood'>

/** The history of a service once `next` has replaced its present spec. */
export function historyAfter(view: StoreView, service: Service, next: ServiceSpec | undefined, nowMs: number): History {
  const lastGood = lastGoodOf(service)
  if (isJobMode(serviceMode(service))) return asPrevious(service, true)
  // Scaling and label changes say nothing about whether the spec is good.
  if (lastGood?.spec === undefined && haveSameTasks(service.spec, next)) return asPrevious(service, true)
  const { spec, specVersion } = service
  const isGood = hasRunWell(view, service, nowMs)
  return { ...asPrevious(service, isGood), lastGood: isGood ? { spec, specVersion } : (lastGood ?? { specVersion: 0 }) }
}

/**
 * Whether the current spec is a valid rollback target. The orchestrator records that, but clients stop waiting just
 * before it does, and may deploy again at once.
 */
export function hasRunWell(view: StoreView, service: Service, nowMs: number): boolean {
  const lastGood = lastGoodOf(service)
  // Shoal 0.3.0 and earlier do not record whether a service's first version ran well.
  const hasRolloutRecord = (service.rollout ?? service.updateStatus) !== undefined
  if (lastGood === undefined ? hasRolloutRecord : haveSameTasks(lastGood.spec, service.spec)) return true
  const tasks = view.tasksOfService(service.id).filter(task => isUpToDate(service, task, view.get('node', task.nodeId)))
  const isProven = tasks.some(task => isTaskServing(task) && verdictOf(view, service, task, nowMs) === 'passed')
  const hasNoFailures = !tasks.some(hasFailedByItself)
  if (lastGood === undefined) return isProven || (hasNoFailures && !tasks.some(isUnplaced))
  // A first version has no earlier one to fall back to, so it need not serve for the whole monitor period.
  if (lastGood.spec === undefined && service.updateStatus === undefined)
    return hasNoFailures && tasks.some(isTaskServing)
  const { state, allReplacedAtMs = 0, responses } = service.updateStatus ?? {}
  // `doubted` counts the new tasks whose HTTP responses are mostly errors, but that do not count as failing yet.
  const hasErrors = responses !== undefined && responses.doubted + responses.failing.length > 0
  return state === 'updating' && allReplacedAtMs > 0 && isProven && !hasErrors
}

function asPrevious({ spec, specVersion }: Service, isGood: boolean): History {
  return { previousSpec: spec, previousSpecVersion: specVersion, previousSpecFailed: isGood ? undefined : true }
}

/** Whether the spec differs from that of an unfinished update at most in its replicas and registry credentials. */
function continuesUpdate(service: Service, spec: ServiceSpec): boolean {
  const otherFields = (each: ServiceSpec | undefined): unknown => ({
    ...each,
    task: undefined,
    endpoint: undefined,
    replicated: undefined,
  })
  return (
    hasUnfinishedUpdate(service) &&
    !isJobMode(serviceMode(service)) &&
    haveSameTasks(service.spec, spec) &&
    isSameData(otherFields(service.spec), otherFields(spec))
  )
}

/**
 * `docker service update NAME` without a change is Docker's way to retry a paused update. It differs from a repeated
 * `docker stack deploy` only in that it names the source of the registry credentials.
 */
function asksToRetry({ updateStatus, spec }: Service, { registryAuthFrom }: UpdateObjectRequest): boolean {
  const isDeployment = stackOf(spec?.annotations) !== undefined && registryAuthFrom === ''
  return updateStatus?.state.endsWith('paused') === true && !isDeployment
}

/**
 * Whether scaling must leave `previousSpec` alone: the update was paused by a user, a label or HTTP errors, or has
 * resumed after its planned pause. These pauses offer the user a rollback, which must undo the update, not just the
 * scaling.
 */
function keepsPreviousSpec({ updateStatus }: Service): boolean {
  const { state, pausedByUser, isPastPause, responses } = updateStatus ?? {}
  return (
    pausedByUser === true ||
    (state === 'paused' && (responses?.failing.length ?? 0) > 0) ||
    (state === 'updating' && isPastPause === true)
  )
}
