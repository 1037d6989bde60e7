import { isDeepStrictEqual } from 'node:util'
import { make } from '../../src/api/codec/codec.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import { supports } from '../../src/api/swarm/capability.ts'
import { lacksVerifyLabel } from '../../src/api/swarm/http/route-parts.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { haveSameTasks, withLastGoodSpec, withNewestLogin } from '../../src/api/swarm/last-good.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { isJobMode, serviceMode } from '../../src/api/swarm/task-state.ts'
import { isJobSpec, validateServiceSpec } from '../../src/api/swarm/validate-service-spec.ts'
import { asksToFollow } from '../../src/api/swarm/volume/sticky-mounts.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { startScaling } from '../autoscale/scaled-service.ts'
import { runIfForced, applySchedule } from '../schedule/apply-schedule.ts'
import { hasNewOrder } from '../start-order/dependencies.ts'
import { runningOutcome } from '../store/rollout.ts'
import { withVersions, withNewestValues } from '../store/blob-versions.ts'
import { nextSpecVersion } from '../store/spec-version.ts'
import { provenVersion, takesNewestValues } from './blob-values.ts'
import { firstLinkLayout } from './link-order.ts'
import type { PlannedServices } from './check-http-routes.ts'
import { checkRollback, checkSpec } from './check-spec.ts'
import { findObject } from '../store/find-object.ts'
import { withHostSettings } from './host-settings.ts'
import { pausedStatus } from './pause-update.ts'
import { historyAfter, replaceSpec } from './replace-spec.ts'

/**
 * Creates a service. The control loops then make its tasks and allocate addresses and ports.
 * @throws see validateServiceSpec, checkSpec; `name-conflict`
 */
export function createService(
  tx: StoreTx,
  id: string,
  asked: ServiceSpec,
  nowMs: number,
  routes = new ServiceRoutes(),
  planned?: PlannedServices,
): void {
  const spec = withHostSettings(asked)
  validateServiceSpec(spec)
  const checked = checkSpec(tx, tx.hooks, spec, undefined, routes, planned)
  const name = spec.annotations?.name ?? ''
  if (tx.findByName('service', name) !== undefined) {
    throw new ShoalError(
      'already-exists',
      'name-conflict',
      `name conflicts with an existing object: service ${name} already exists`,
    )
  }
  const service = make('Service', {
    id,
    spec: checked,
    hasStickyVolumes: true,
    ...firstLinkLayout(checked),
    ...(startsVerifying(tx, routes, checked) && { verifiesTls: true }),
    rollout: runningOutcome(tx, nowMs),
    ...(isJobSpec(spec) ? { jobStatus: { iteration: 0, lastExecutionMs: nowMs } } : { lastGood: {} }),
  })
  tx.create('service', startScaling(applySchedule(tx, service, nowMs), undefined, nowMs))
}

/**
 * Replaces the spec (see replaceSpec), or rolls back to the previous or the last good one.
 * An update without a change only raises the version, so that a rollback still finds the last spec that differs.
 * @returns whether it changed anything
 * @throws ShoalError `out-of-sequence` when `request.version` is not the service's; `no-previous-spec`, `no-good-spec`,
 * `not-supported`
 */
export function updateService(
  tx: StoreTx,
  request: UpdateObjectRequest,
  nowMs: number,
  routes = new ServiceRoutes(),
  planned?: PlannedServices,
): boolean {
  const service = findObject(tx, 'service', request.id)
  if (request.pauseUpdate !== undefined) return pauseUpdate(tx, service, request, nowMs)
  const isRollback = request.rollback || request.rollBackToLastGood === true
  const respecified = isRollback
    ? rolledBack(tx, service, request.rollback ? withPreviousSpec(tx, service) : withGoodSpec(service), nowMs, routes)
    : replaceSpec(tx, service, checkedSpec(tx, service, request, routes, planned), request, nowMs)
  const changed = routes.withTimes(respecified, service, tx.cluster(), nowMs)
  // Write with the version that the user read: the store refuses it if it is outdated.
  const tended = applySchedule(tx, withNextIteration(changed, nowMs), nowMs)
  const next: Service = {
    ...startScaling(runIfForced(tended, service, nowMs), service, nowMs),
    // Outlasts the label, which the next deployment of a stack file without it removes.
    ...(asksToFollow(changed) && { hasStickyVolumes: true }),
    ...(!isRollback && startsVerifying(tx, routes, changed.spec, service.spec) && { verifiesTls: true }),
    ...(hasNewOrder(changed) && { followedUntilMs: nowMs }),
    meta: { createdAtMs: 0, updatedAtMs: 0, ...service.meta, version: request.version },
  }
  const isSame = request.version === service.meta?.version && !isRollback && isSameService(service, next)
  const isNewRollout = isRollback || next.specVersion !== service.specVersion
  tx.update('service', isSame ? service : { ...next, ...(isNewRollout && { rollout: runningOutcome(tx, nowMs) }) })
  return !isSame
}

/**
 * Routes from before verification keep working. So do new ones while an older node lacks the label that turns it off.
 */
function startsVerifying(
  view: StoreView,
  routes: ServiceRoutes,
  spec: ServiceSpec | undefined,
  before?: ServiceSpec,
): boolean {
  return (
    routes.of({ spec }).some(lacksVerifyLabel) &&
    !routes.of({ spec: before }).some(lacksVerifyLabel) &&
    view.list('node').every(node => node.description === undefined || supports(node, 'verified-backends'))
  )
}

function pauseUpdate(tx: StoreTx, service: Service, request: UpdateObjectRequest, nowMs: number): boolean {
  const updateStatus = pausedStatus(service, request.pauseUpdate === true, nowMs)
  if (updateStatus === service.updateStatus && request.version === service.meta?.version) return false
  const meta = { createdAtMs: 0, updatedAtMs: 0, ...service.meta, version: request.version }
  // Resuming a failed update starts another attempt.
  const isRetry = request.pauseUpdate === false && service.rollout?.state === 'failed' && !service.rollout.isRolledBack
  tx.update('service', { ...service, updateStatus, meta, ...(isRetry && { rollout: runningOutcome(tx, nowMs) }) })
  return true
}

/** Whether the services differ only in what every update notes, and no unfinished update or rollback was cancelled. */
function isSameService(old: Service, next: Service): boolean {
  const isKept = old.updateStatus === next.updateStatus || old.updateStatus?.state === 'completed'
  return isKept && isDeepStrictEqual(withoutNotes(old), withoutNotes(next))
}

function withoutNotes(service: Service): Partial<Service> {
  const {
    meta: _meta,
    specVersion: _specVersion,
    previousSpec: _previousSpec,
    previousSpecVersion: _previousSpecVersion,
    previousSpecFailed: _previousSpecFailed,
    lastGood: _lastGood,
    updateStatus: _updateStatus,
    routeTimes: _routeTimes,
    ...rest
  } = service
  return rest
}

export function removeService(tx: StoreTx, ref: string): void {
  const service = findObject(tx, 'service', ref)
  for (const each of tx.hooks) each.onServiceRemove?.(tx, service)
  tx.remove('service', service.id)
}

function checkedSpec(
  tx: StoreTx,
  service: Service,
  request: UpdateObjectRequest,
  routes: ServiceRoutes,
  planned: PlannedServices | undefined,
): ServiceSpec {
  const asked = request.spec?.service
  if (asked === undefined) throw new ShoalError('invalid-argument', 'invalid-spec', 'the update has no service spec')
  const known = keepRegistryAuth(asked, service, request.registryAuthFrom)
  const spec = withHostSettings(known, service.spec)
  validateServiceSpec(spec)
  checkUnchangeable(service, spec)
  const checked = checkSpec(tx, tx.hooks, spec, service, routes, planned)
  // A stack's deployment or rollback, which passes `planned`, has chosen the values itself.
  const newest = planned === undefined && takesNewestValues(service, checked) ? withNewestValues(tx, checked) : checked
  return newest === checked ? checked : checkSpec(tx, tx.hooks, newest, service, routes)
}

function withPreviousSpec(view: StoreView, service: Service): Service {
  if (service.previousSpec === undefined) {
    throw new ShoalError(
      'failed-precondition',
      'no-previous-spec',
      `service ${service.id} does not have a previous spec`,
    )
  }
  const previous = withNewestLogin(service.previousSpec, service.spec)
  const kept = withVersions(previous, each =>
    view.get(each.kind, each.id)?.isRotatedOut === true ? provenVersion(view, service, each) : undefined,
  )
  // Rotated values stay, unless the rotation itself is the change to undo.
  return kept === previous || haveSameTasks(kept, service.spec)
    ? { ...service, spec: previous, specVersion: service.previousSpecVersion }
    : { ...service, spec: kept, specVersion: nextSpecVersion(service, view.version) }
}

function withGoodSpec(service: Service): Service {
  const back = withLastGoodSpec(service)
  if (back !== undefined) return back
  const { lastGood, spec } = service
  const reason =
    lastGood !== undefined && lastGood.spec === undefined
      ? 'no version of it has run well yet'
      : 'its present spec is the last one that ran well'
  const message = `service ${spec?.annotations?.name ?? ''} has no good spec to return to: ${reason}`
  throw new ShoalError('failed-precondition', 'no-good-spec', message)
}

/** @param back the service with the spec that it returns to */
function rolledBack(tx: StoreTx, service: Service, back: Service, nowMs: number, routes: ServiceRoutes): Service {
  checkRollback(tx, tx.hooks, service, back.spec, routes)
  return {
    ...back,
    ...historyAfter(tx, service, back.spec, nowMs),
    updateStatus: make('UpdateStatus', {
      state: 'rollback-started',
      startedAtMs: nowMs,
      message: 'manually requested rollback',
    }),
  }
}

function checkUnchangeable(service: Service, spec: ServiceSpec): void {
  if (service.spec?.annotations?.name !== spec.annotations?.name)
    throw notSupported('renaming services is not supported')
  if (serviceMode(service) !== serviceMode({ spec })) throw notSupported('service mode change is not allowed')
  const isOldPlaceChanged = !isDeepStrictEqual(spec.networks, service.spec?.networks ?? [])
  if (isOldPlaceChanged && spec.networks.length > 0 && spec.task?.networks.length === 0) {
    throw notSupported('networks must be migrated to TaskSpec before being changed')
  }
}

function notSupported(message: string): ShoalError {
  return new ShoalError('not-implemented', 'not-supported', message)
}

/** Each update of a job starts its next iteration. */
function withNextIteration(service: Service, nowMs: number): Service {
  if (!isJobMode(serviceMode(service))) return service
  return { ...service, jobStatus: { iteration: (service.jobStatus?.iteration ?? 0) + 1, lastExecutionMs: nowMs } }
}

/**
 * Registry credentials are never returned, so an update without them keeps those of the current or the previous spec.
 */
function keepRegistryAuth(spec: ServiceSpec, service: Service, from: string): ServiceSpec {
  const container = spec.task?.container
  if (spec.task === undefined || container === undefined || container.registryAuth !== '') return spec
  const source = from === 'previous-spec' ? service.previousSpec : service.spec
  const registryAuth = source?.task?.container?.registryAuth ?? ''
  return registryAuth === '' ? spec : { ...spec, task: { ...spec.task, container: { ...container, registryAuth } } }
}
