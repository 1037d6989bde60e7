/** Under Compose, `host-gateway` in `extra_hosts` leads to the one server. In a cluster it leads to the task's node. */
import { pinnedHosts } from '../../api/swarm/volume/data-mounts.ts'
import { nameOf } from '../convert/scope.ts'
import type { Faults } from '../load/faults.ts'
import type { ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import { isSingleReplica } from './adapt-services.ts'
import { isUnconstrained, withConstraint, type HostNodes } from './host-data.ts'
import { mapServices } from './map-services.ts'
import { reporterAt } from './reporter.ts'
import { constraintsOf, groupsOf, isGlobal, localVolumesOf, tiesOf } from './ties.ts'

interface GatewayOptions {
  readonly stack: string
  readonly nodeCount: number
  readonly hostNodes?: HostNodes | undefined
}

/** The names that lead to the service's host. */
export function gatewayNamesOf({ extra_hosts: hosts = [] }: ServiceModel): readonly string[] {
  return hosts.flatMap(entry => /^(.+)[:=]host-gateway$/.exec(entry)?.[1] ?? [])
}

/**
 * Pins the new services that call their host to the node that `up` connects to, and warns of the others. Many files
 * have the line without a use for it, so the line alone pins nothing.
 * @param written the model with the constraints of the file
 * @param placed the same, with all others
 */
export function withGatewayNode(
  written: StackModel,
  placed: StackModel,
  options: GatewayOptions,
  faults: Faults,
): StackModel {
  const groups = groupsOf(tiesOf(written))
  return mapServices(placed, (service, name) => {
    const [host] = gatewayNamesOf(service)
    const group = groups.find(({ services }) => services.includes(name))?.services ?? [name]
    const isPinned = group.some(each => pinnedHosts(constraintsOf(placed.services[each])).length > 0)
    if (host === undefined || isPinned || isGlobal(service) || !isUnconstrained(written.services[name] ?? {}))
      return service
    const node = callsHost(service) && isSingleReplica(service) ? nodeFor(placed, name, group, options) : undefined
    const reporter = reporterAt(written, faults, ['services', name, 'extra_hosts'])
    if (node !== undefined) {
      reporter.warn([], `it calls ${host}, so the service stays on node ${node}; a constraint chooses other nodes`)
      return withConstraint(service, `node.hostname==${node}`)
    }
    const remedy = `To reach one server, add the constraint node.hostname==${options.hostNodes?.first ?? 'NAME'}`
    if (options.nodeCount > 1) reporter.warn([], `${host} leads to whichever node runs the task. ${remedy}`)
    return service
  })
}

/** Xdebug's settings name the developer's computer, which production does not need. */
function callsHost(service: ServiceModel): boolean {
  const { environment = {}, entrypoint, command } = service
  const values = Object.entries(environment).flatMap(([name, value]) => (/xdebug/i.test(name) ? [] : value))
  const words = new Set([...values, ...(entrypoint ?? []), ...(command ?? [])].join(' ').split(/[^\w.-]+/))
  return gatewayNamesOf(service).some(name => words.has(name))
}

/** A deployed service keeps its pin, or its lack of one. A new one is never pinned away from its data. */
function nodeFor(
  model: StackModel,
  name: string,
  group: readonly string[],
  { stack, nodeCount, hostNodes }: GatewayOptions,
): string | undefined {
  if (hostNodes === undefined || hostNodes.running.has(name)) return hostNodes?.pins?.get(name)
  const { first, running, volumes } = hostNodes
  const mounted = group
    .flatMap(each => localVolumesOf(model, each))
    .map(key => nameOf({ stack, model, isShoal: true }, key, model.volumes[key]))
  const isFree = (each: string): boolean =>
    isUnconstrained(model.services[each] ?? {}) && (running.get(each) ?? []).every(node => node === first)
  const mayBeElsewhere = (volume: string): boolean =>
    volumes?.some(each => each.name === volume && each.node !== first) ?? true
  return nodeCount > 1 && group.every(isFree) && !mounted.some(mayBeElsewhere) ? first : undefined
}
