/** How a service stays with its data in Shoal: by sticky volumes where they suffice, otherwise by constraints. Pure. */
import type { Mount } from '../../../api/engine/engine-json.ts'
import type { Node, ServiceSpec } from '../../../api/engine/swarm-json.ts'
import { ADOPTED_PLACEMENT_LABEL } from '../../../api/swarm/labels/adopted-placement.ts'
import { FOLLOW_LABEL } from '../../../api/swarm/volume/volume-labels.ts'
import { pins } from './placement.ts'
import { usesVolumePerNode, volumePlaceholders, type PlannedService } from './service-needs.ts'
import { mountsOf, withConstraints } from './service-specs.ts'

/**
 * The node with the service's data, if sticky volumes are enough to keep the service there. They are not enough with
 * host paths, or with several replicas: one could start on another node, with an empty or stale volume.
 * @param all the services that move together with this one
 */
export function stickyNodeOf(service: PlannedService, all: readonly PlannedService[]): string | undefined {
  const { spec, paths, volumes, replicas = Infinity } = service
  const sharers = all.filter(other => other.volumes.some(name => volumes.includes(name)))
  const [node, ...others] = new Set(sharers.flatMap(({ nodes = [] }) => nodes))
  const isSticky = ({ VolumeOptions }: Mount): boolean =>
    Object.keys(VolumeOptions?.DriverConfig?.Options ?? {}).length === 0 &&
    { ...spec.Labels, ...VolumeOptions?.Labels }[FOLLOW_LABEL] !== 'never'
  const areAllSticky =
    volumePlaceholders(spec).every(placeholder => placeholder === '.Service.Name') &&
    mountsOf(spec).every(mount => mount.Type !== 'volume' || isSticky(mount))
  const isPlain = replicas <= 1 && paths.length === 0 && others.length === 0 && !service.hasDeviceVolume
  return service.nodes !== undefined && isPlain && areAllSticky ? node : undefined
}

/** The extra placement constraints that keep the service with its data in Shoal. None if sticky volumes do that. */
export function pinsInShoal(
  service: PlannedService,
  all: readonly PlannedService[],
  nodes: readonly Node[],
): readonly string[] {
  return stickyNodeOf(service, all) === undefined ? pins(service.spec, nodes, service.nodes) : []
}

/** Adds the constraints and labels that keep a service with its data, and records them for later deployments. */
export function withDataPlacement(
  service: PlannedService,
  all: readonly PlannedService[],
  nodes: readonly Node[],
): ServiceSpec {
  const constraints = pinsInShoal(service, all, nodes)
  const labels: Record<string, string> = usesVolumePerNode(service, all) ? { [FOLLOW_LABEL]: 'never' } : {}
  const added = [...constraints, ...Object.keys(labels)].join()
  if (added === '') return service.spec
  const Labels = { ...service.spec.Labels, ...labels, [ADOPTED_PLACEMENT_LABEL]: added }
  return withConstraints({ ...service.spec, Labels }, constraints)
}
