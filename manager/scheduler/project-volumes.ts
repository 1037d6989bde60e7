/**
 * The services of a Compose file that share volumes, directly or through each other, have to run on one node. They
 * start one after the other, so the first new volume must go where the last service can use it.
 */
import { nodeMeetsConstraints } from '../../src/api/swarm/constraint.ts'
import type { Node, Service } from '../../src/api/generated/objects.ts'
import { isComposeService, stackOf } from '../../src/api/swarm/stack.ts'
import { isSticky, plainVolumeMounts } from '../../src/api/swarm/volume/sticky-mounts.ts'
import type { StoreView } from '../store/object-store.ts'

export interface TiedServices {
  /** The names of the sticky volumes of all services in the group. */
  readonly volumes: readonly string[]
  /** Whether a node meets the constraints of all these services. */
  readonly suits: (node: Node) => boolean
}

/**
 * The services that share volumes with this one. Undefined if there are none, or if no node suits them all; tasks that
 * cannot start then report why.
 */
export function tiedTo(view: StoreView, service: Service): TiedServices | undefined {
  const { annotations } = service.spec ?? {}
  if (!isComposeService(annotations)) return undefined
  const others = view
    .list('service')
    .filter(({ spec }) => isComposeService(spec?.annotations) && stackOf(spec?.annotations) === stackOf(annotations))
  const tied = new Map([[service.id, service]])
  const volumes = new Set(volumesOf(service))
  // The loop also visits the volumes that it adds.
  for (const name of volumes)
    for (const other of others.filter(each => !tied.has(each.id) && volumesOf(each).includes(name))) {
      tied.set(other.id, other)
      for (const each of volumesOf(other)) volumes.add(each)
    }
  if (tied.size === 1) return undefined
  const suits = (node: Node): boolean =>
    [...tied.values()].every(({ spec }) => nodeMeetsConstraints(spec?.task?.placement?.constraints, node))
  return view.list('node').some(suits) ? { volumes: [...volumes], suits } : undefined
}

function volumesOf(service: Service): readonly string[] {
  return plainVolumeMounts(service, service.spec?.task)
    .filter(mount => isSticky(service, mount) && !mount.source.includes('{{'))
    .map(({ source }) => source)
}
