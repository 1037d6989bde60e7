import { networkInterfaces, type NetworkInterfaceInfo } from 'node:os'
import { hostOf, portOf } from './address-parts.ts'
import type { SwarmState } from './swarm-state.ts'

type Interfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>

/**
 * Updates the host's address. If the address has left its interface (a new DHCP lease, another rack), the only other
 * one there replaces it. An address that was never local (a router's) stays, and so does one without a clear successor.
 * @returns the same object when nothing changes
 */
export function followAddress(state: SwarmState, interfaces: Interfaces = networkInterfaces()): SwarmState {
  const host = hostOf(state.advertiseAddress)
  const at = interfaceOf(host, interfaces)
  if (at !== undefined) return state.advertiseInterface === at ? state : { ...state, advertiseInterface: at }
  if (state.advertiseInterface === undefined) return state
  const family = host.includes(':') ? 'IPv6' : 'IPv4'
  const [only, second] = (interfaces[state.advertiseInterface] ?? []).filter(
    info => info.family === family && !info.internal && !/^(169\.254\.|fe80:)/.test(info.address),
  )
  if (only === undefined || second !== undefined) return state
  return withAdvertise(
    state,
    `${family === 'IPv6' ? `[${only.address}]` : only.address}:${portOf(state.advertiseAddress)}`,
  )
}

/**
 * The state after the user has named the advertised address. The earlier interface is forgotten, or a router's
 * address would look like one that has left it, and be replaced.
 */
export function withoutInterface({ advertiseInterface: _before, ...state }: SwarmState): SwarmState {
  return state
}

/** The state for an announced address. A router's address cannot be listened on. */
export function withAnnounced(
  state: SwarmState,
  advertiseAddress: string,
  interfaces: Interfaces = networkInterfaces(),
): SwarmState {
  const next = withAdvertise(withoutInterface(state), advertiseAddress)
  return interfaceOf(hostOf(advertiseAddress), interfaces) === undefined
    ? { ...next, listenAddress: state.listenAddress }
    : next
}

function interfaceOf(address: string, interfaces: Interfaces): string | undefined {
  return Object.keys(interfaces).find(name => interfaces[name]?.some(info => info.address === address))
}

/** Replaces the advertised address, also in the listen address, the data path address and the list of managers. */
export function withAdvertise(state: SwarmState, advertiseAddress: string): SwarmState {
  const [before, after] = [hostOf(state.advertiseAddress), hostOf(advertiseAddress)]
  const bracketed = (host: string): string => (host.includes(':') ? `[${host}]` : host)
  return {
    ...state,
    advertiseAddress,
    listenAddress:
      hostOf(state.listenAddress) === before
        ? `${bracketed(after)}:${portOf(state.listenAddress)}`
        : state.listenAddress,
    dataAddress: state.dataAddress === before ? after : state.dataAddress,
    managers: state.managers.map(manager =>
      manager.nodeId === state.nodeId || manager.addr === state.advertiseAddress
        ? { ...manager, addr: advertiseAddress }
        : manager,
    ),
  }
}
