/**
 * The last spec of a service that ran well. Automatic rollbacks return to it. Docker's previous spec cannot serve for
 * that, because any further change, even scaling, overwrites it with the version that is failing.
 */
import { isSameData } from '../../base/same-data.ts'
import { parseReference } from '../engine/image-reference.ts'
import { isRouted } from './http/read-http-routes.ts'
import type { LastGood, Service } from '../generated/objects.ts'
import { orReason } from './labels/label-values.ts'
import { plainTaskSpec } from './plain-task-spec.ts'
import type { ServiceSpec } from '../generated/specs.ts'
import { isComposeService } from './stack.ts'

/**
 * The last good spec before the current one; undefined if the current spec has itself run well. A result without `spec`
 * means that no spec ever has.
 */
export function lastGoodOf(service: Service): LastGood | undefined {
  const { lastGood, updateStatus, previousSpec, previousSpecVersion } = service
  if (lastGood !== undefined && lastGood.isHeld !== true) return lastGood
  // Managers up to 0.2.0 do not store `lastGood`, so derive it from the update status.
  const isUnfinished = updateStatus?.state === 'updating' || updateStatus?.state === 'paused'
  return isUnfinished ? { ...(previousSpec && { spec: previousSpec }), specVersion: previousSpecVersion } : undefined
}

/**
 * The service once the tasks of its spec have run well. The check of its addresses comes later, and withFailedAddress()
 * then needs the last good spec, so that is held unless it is the previous one.
 */
export function withProvenSpec(service: Service): Service {
  const { lastGood, ...proven } = service
  const isNeeded = service.previousSpecFailed === true && isComposeService(service.spec?.annotations)
  return lastGood === undefined || !isNeeded || !canReturnToLastGood(service)
    ? proven
    : { ...proven, lastGood: { spec: lastGood.spec, specVersion: lastGood.specVersion, isHeld: true } }
}

/** The service with the last good spec that its completed update has replaced; undefined if there is none. */
export function withFailedAddress(service: Service): Service | undefined {
  const { lastGood, updateStatus, previousSpec, previousSpecVersion, previousSpecFailed } = service
  const { spec, specVersion = 0 } =
    previousSpecFailed === true ? (lastGood ?? {}) : { spec: previousSpec, specVersion: previousSpecVersion }
  if (updateStatus?.state !== 'completed' || spec === undefined || haveSameTasks(spec, service.spec)) return undefined
  return { ...service, lastGood: { spec, specVersion, hasAddressFailed: true } }
}

/** Whether the service has a last good spec whose tasks differ from those of its present spec. */
export function canReturnToLastGood(service: Service): boolean {
  const good = lastGoodOf(service)?.spec
  return good !== undefined && !haveSameTasks(good, service.spec)
}

/** Whether the tasks of the service's spec have run well. A forced restart starts the same version again. */
export function hasRunWell(service: Service): boolean {
  const good = lastGoodOf(service)
  const unforced = (spec: ServiceSpec | undefined) => spec?.task && { ...spec, task: { ...spec.task, forceUpdate: 0 } }
  return good === undefined || (good.spec !== undefined && haveSameTasks(unforced(good.spec), unforced(service.spec)))
}

/** The service with its last good spec and its present number of replicas; undefined if there is none to return to. */
export function withLastGoodSpec(service: Service): Service | undefined {
  const lastGood = lastGoodOf(service)
  if (lastGood?.spec === undefined || !canReturnToLastGood(service)) return undefined
  const { replicated } = service.spec ?? {}
  const spec = { ...withNewestLogin(lastGood.spec, service.spec), ...(replicated && { replicated }) }
  return { ...service, spec, specVersion: lastGood.specVersion, lastGood }
}

/** Copies the current registry credentials into an earlier spec for the same registry, whose own may have expired. */
export function withNewestLogin(earlier: ServiceSpec, present: ServiceSpec | undefined): ServiceSpec {
  const { task } = earlier
  const { image = '', registryAuth = '' } = present?.task?.container ?? {}
  if (task?.container === undefined || registryAuth === '') return earlier
  const [old, current] = [task.container.image, image].map(each =>
    orReason(() => parseReference(each).repository.split('/')[0]),
  )
  return old === current ? { ...earlier, task: { ...task, container: { ...task.container, registryAuth } } } : earlier
}

/** The specs that the service runs or can be rolled back to. What they refer to must not be cleaned up. */
export function reachableSpecsOf({ spec, previousSpec, lastGood }: Service): readonly ServiceSpec[] {
  return [spec, previousSpec, lastGood?.spec].filter(each => each !== undefined)
}

/** The value of `lastGood` to store when the cluster itself restarts the service's tasks. */
export function lastGoodAfterRestart(service: Service): LastGood {
  return lastGoodOf(service) ?? { spec: service.spec, specVersion: service.specVersion }
}

/** Whether the specs describe the same version: a change from one to the other needs no new tasks. */
export function haveSameTasks(a: ServiceSpec | undefined, b: ServiceSpec | undefined): boolean {
  return isSameData(taskDefiningParts(a), taskDefiningParts(b))
}

/** Registry credentials do not count, since pipelines send new ones with each deployment. */
function taskDefiningParts(spec: ServiceSpec | undefined): unknown {
  // plainTaskSpec() normalizes empty fields and image tags, in which clients differ.
  const task = spec?.task && plainTaskSpec(spec.task)
  return {
    task: { ...task, container: { ...task?.container, registryAuth: '' } },
    endpoint: spec?.endpoint ?? { mode: 'vip', ports: [] },
    isRouted: isRouted(spec?.annotations?.labels ?? {}),
  }
}
