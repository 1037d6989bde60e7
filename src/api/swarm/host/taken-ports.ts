/** The ports that the routing mesh and the HTTP ingress take on a host. */
import { familyOf, formatIp, parseIp } from '../../../base/ip-address.ts'
import {
  INGRESS_OWNER,
  serviceOwner,
  type PortCheckJson,
  type PortConflictJson,
  type TakenPort,
} from '../../engine/port-check.ts'
import type { PortCheck } from '../../generated/ports.ts'
import type { PortConfig, ServiceSpec } from '../../generated/specs.ts'
import { hostIpsOf } from './endpoint-options.ts'

const ALL_ADDRESSES = ['0.0.0.0', '::']

/** The proxy serves IPv6 clients even if the ingress network has no IPv6. */
export const HTTP_PORTS: readonly TakenPort[] = [80, 443].flatMap(port =>
  ALL_ADDRESSES.map(address => ({ protocol: 'tcp', port, address, owner: INGRESS_OWNER })),
)

/**
 * A service's ports on the routing mesh. Ports in host mode take nothing: their task fails to bind them.
 * @param hasIpv6 whether the ingress network has IPv6
 * @param ports by default those of the spec, which lacks the numbers that the allocator chooses
 */
export function meshPortsOf(
  spec: ServiceSpec | undefined,
  hasIpv6: boolean,
  ports: readonly PortConfig[] = spec?.endpoint?.ports ?? [],
): readonly TakenPort[] {
  const owner = serviceOwner(spec?.annotations?.name ?? '')
  return ports.flatMap(config => {
    const { protocol, publishedPort: port, publishMode } = config
    if (publishMode !== 'ingress' || port === 0 || protocol === 'sctp') return []
    const hostIps = hostIpsOf(spec?.task?.container?.host?.hostIps, config)
    return (hostIps.length === 0 ? ALL_ADDRESSES : hostIps.flatMap(text => parseIp(text) ?? []).map(formatIp))
      .filter(address => hasIpv6 || familyOf(address) === 4)
      .map(address => ({ protocol, port, address, owner }))
  })
}

/** Merges the equal conflicts of several nodes. */
export function portCheckToJson({ conflicts, unchecked }: PortCheck): PortCheckJson {
  const merged = new Map<string, PortConflictJson & { readonly Nodes: string[] }>()
  for (const { hostname, conflict } of conflicts) {
    if (conflict === undefined) continue
    const { protocol: Protocol, port: Port, owner: Owner, program: Program } = conflict
    const key = `${Protocol} ${Port} ${Program}`
    const entry = merged.get(key) ?? { Protocol, Port, Owner, Program, Nodes: [] }
    entry.Nodes.push(hostname)
    merged.set(key, entry)
  }
  return { Conflicts: [...merged.values()], Unchecked: unchecked }
}
