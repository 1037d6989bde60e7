/**
 * The target ports of a service while an update changes them. Tasks keep the ports that they were created with, so a
 * wrong target port cuts off no old task. A node's load balancer has one target for each port, so it goes with the
 * larger group of tasks.
 */
import type { NetworkEndpoint } from '../../src/api/generated/dispatcher.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import type { PortConfig } from '../../src/api/generated/specs.ts'
import { groupBy } from '../../src/base/group-by.ts'

export interface ServedPorts {
  readonly ports: readonly PortConfig[]
  readonly backends: readonly NetworkEndpoint[]
}

/**
 * @param wanted the service's ports and all its ready endpoints
 * @returns the ports that most of the endpoints have, with these endpoints; the service's own ports win a tie
 */
export function servedPorts(wanted: ServedPorts, taskOf: (id: string) => Task | undefined): ServedPorts {
  const { ports, backends } = wanted
  if (ports.length === 0) return wanted
  const ownPorts = ({ taskId }: NetworkEndpoint): readonly PortConfig[] => taskOf(taskId)?.endpoint?.ports ?? ports
  if (backends.every(backend => hasTargetsOf(ownPorts(backend), ports))) return wanted
  const groups = [...groupBy(backends, backend => targetsOf(withTargets(ports, ownPorts(backend)))).values()].map(
    group => ({ ports: withTargets(ports, group.slice(0, 1).flatMap(ownPorts)), backends: group }),
  )
  const isWanted = (group: ServedPorts): number => Number(targetsOf(group.ports) === targetsOf(ports))
  return groups.sort((a, b) => b.backends.length - a.backends.length || isWanted(b) - isWanted(a))[0] ?? wanted
}

/** A quick check for the usual case, in which a task has its service's ports in the same order. */
function hasTargetsOf(own: readonly PortConfig[], ports: readonly PortConfig[]): boolean {
  return ports.every(
    ({ publishedPort, targetPort }, at) =>
      own[at]?.targetPort === targetPort && own[at].publishedPort === publishedPort,
  )
}

function withTargets(ports: readonly PortConfig[], own: readonly PortConfig[]): readonly PortConfig[] {
  const targets = new Map(own.map(port => [keyOf(port), port.targetPort]))
  return ports.map(port => ({ ...port, targetPort: targets.get(keyOf(port)) ?? port.targetPort }))
}

function keyOf({ publishedPort, protocol, publishMode, targetPort }: PortConfig): string {
  // Ports in host mode are not balanced, and several can have the published port 0.
  return publishMode === 'host' ? `host ${targetPort}/${protocol}` : `${publishedPort}/${protocol}`
}

function targetsOf(ports: readonly PortConfig[]): string {
  return ports.map(({ targetPort }) => targetPort).join()
}
