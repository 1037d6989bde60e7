/**
 * Protects what a service with an admin's rights reads. A deployer who could change its script, image or volume would
 * run code with those rights.
 */
import { make } from '../../../src/api/codec/codec.ts'
import type { Service } from '../../../src/api/generated/objects.ts'
import type { Mount, ServiceSpec } from '../../../src/api/generated/specs.ts'
import { lastGoodOf } from '../../../src/api/swarm/last-good.ts'
import { isInScope, scopeIn, SHARED_WITH } from '../../../src/api/swarm/stack-scope.ts'
import { STACK_LABEL, stackOf } from '../../../src/api/swarm/stack.ts'
import { isNamedBy } from '../../../src/api/swarm/volume/sticky-mounts.ts'
import { referencesOf, type BlobKind } from '../../store/blob-versions.ts'
import { nameOf } from '../../store/stack-objects.ts'
import { attachmentsOf, serviceFaults } from './check-service.ts'
import type { Ownership } from './ownership.ts'
import { serviceFieldFaults, TIME_ZONE_FILES } from './spec-fields.ts'

/**
 * Why a deployer may not give a secret or config a new value; undefined if it may. Storing the value is refused, and
 * not only its use, because restarts and scheduled runs take the newest one.
 */
export function valueFault(ownership: Ownership, kind: BlobKind, name: string): string | undefined {
  const reader = findReader(ownership, ({ spec }) => {
    const isRead = referencesOf(spec?.task).some(each => each.kind === kind && each.name === name)
    return isRead && spec !== undefined ? [spec] : []
  })
  return reader && `${reader}; have an admin deploy the new value`
}

/** Why a deployer may not write to a volume, whose name may be a template; undefined if it may. */
export function volumeWriteFault(
  ownership: Ownership,
  source: string,
  visited = new Set<string>(),
): string | undefined {
  const isSame = (mount: Mount): boolean =>
    isNamedBy(mount, source) || (mount.type === 'volume' && isNamedBy({ type: 'volume', source }, mount.source))
  const specsWithVolume = (service: Service): readonly ServiceSpec[] =>
    isInScope(scopeIn(service.spec?.annotations, SHARED_WITH), ownership.stack)
      ? []
      : activeSpecs(service)
          .filter(spec => mountsOf(spec).some(isSame))
          .map(containerPart)
  const reader = findReader(ownership, specsWithVolume, visited)
  return (
    reader &&
    `${reader}; an admin can allow that by deploying the reader with ${ownership.sharingLabelText} in deploy.labels`
  )
}

/** One message for each volume through which a deployer's service could change what such a service reads. */
export function sharedVolumeFaults(ownership: Ownership, spec: ServiceSpec, visited = new Set<string>()): string[] {
  visited.add(nameOf({ spec }))
  return mountsOf(spec).flatMap(({ type, source, readOnly }) => {
    const fault = type === 'volume' && !readOnly ? volumeWriteFault(ownership, source, visited) : undefined
    return fault === undefined ? [] : `it writes the volume ${source}, but ${fault}`
  })
}

/** An automatic rollback would give the rights back to a service whose values or volumes the deployer has changed. */
export function rollbackFaults(ownership: Ownership, service: Service): readonly string[] {
  const good = lastGoodOf(service)?.spec
  if (good === undefined || service.spec?.update?.failureAction !== 'rollback') return []
  const readsAny = referencesOf(good.task).length > 0 || mountsOf(good).some(({ type }) => type === 'volume')
  return readsAny && rightOf(ownership, good, new Set()) !== undefined
    ? ['a failed update would bring back rights that need an admin; deploy it once without failure_action: rollback']
    : []
}

/**
 * Describes the first service that reads something and has an admin's rights.
 * @param readingSpecs the specs of a service that read it
 * @param visited the names of services that have been examined, since two may share a volume
 */
export function findReader(
  ownership: Ownership,
  readingSpecs: (service: Service) => readonly ServiceSpec[],
  visited = new Set<string>(),
): string | undefined {
  for (const service of ownership.view.list('service')) {
    if (visited.has(nameOf(service))) continue
    const [right] = readingSpecs(service).flatMap(spec => rightOf(ownership, spec, visited) ?? [])
    if (right === undefined) continue
    return ownership.isOwn(service)
      ? `${nameOf(service)} reads it with an admin's rights (${right})`
      : "a service of somebody else reads it with an admin's rights"
  }
  return undefined
}

/** The present spec, and the last good one, whose tasks may run until the update has ended. */
export function activeSpecs(service: Service): readonly ServiceSpec[] {
  return [service.spec, lastGoodOf(service)?.spec].filter(spec => spec !== undefined)
}

/** The first setting of a spec that the deployer could not have deployed. */
function rightOf(ownership: Ownership, given: ServiceSpec, visited: Set<string>): string | undefined {
  const spec = withoutTimeZone(given)
  const stack = stackOf(spec.annotations)
  // The secrets and volumes of another stack's service are its own, so only its access to the host counts.
  if (stack === undefined || !ownership.ownsStack(stack)) {
    const isOnHost = attachmentsOf(spec).some(({ target }) => target === 'host')
    return isOnHost ? 'the network host' : serviceFieldFaults(containerPart(spec))[0]
  }
  const ofStack = ownership.forStack(stack)
  const [right] = [...serviceFieldFaults(spec), ...serviceFaults(ofStack, { spec, before: spec, logins: new Set() })]
  if (right !== undefined) return right
  return sharedVolumeFaults(ofStack, spec, visited).length > 0 ? 'it writes a volume of such a service' : undefined
}

/** Many files mount the host's time zone, which gives a container nothing to protect. */
function withoutTimeZone(spec: ServiceSpec): ServiceSpec {
  if (spec.task?.container === undefined) return spec
  const mounts = mountsOf(spec).filter(({ source, readOnly }) => !(readOnly && TIME_ZONE_FILES.includes(source)))
  return { ...spec, task: { ...spec.task, container: { ...spec.task.container, mounts } } }
}

/** The spec without ports, labels and log driver, which give a container no access to the host's data. */
function containerPart(spec: ServiceSpec): ServiceSpec {
  const stack = stackOf(spec.annotations)
  return make('ServiceSpec', {
    annotations: { name: nameOf({ spec }), labels: stack === undefined ? {} : { [STACK_LABEL]: stack } },
    task: { container: { ...spec.task?.container, labels: {} }, networks: attachmentsOf(spec) },
  })
}

function mountsOf({ task }: ServiceSpec): readonly Mount[] {
  return task?.container?.mounts ?? []
}
