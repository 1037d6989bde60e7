import { familyOf } from '../../../src/base/ip-address.ts'
import type { BridgeSettings, PublishedPort } from '../network-records.ts'
import type { HostRules, IngressPort } from './firewall-rules.ts'

type Undo = () => void

/** State from which the host's tables can be written completely at any time. */
export class KeyedRules {
  readonly #bridges = new Map<string, BridgeSettings>()
  readonly #ports = new Map<string, PublishedPort>()
  readonly #ingress = new Map<string, IngressPort>()

  all(): HostRules {
    return {
      bridges: [...this.#bridges.values()],
      ports: [...this.#ports.values()],
      ingress: [...this.#ingress.values()],
    }
  }
  bridgeNames(): readonly string[] {
    return [...this.#bridges.keys()]
  }

  replace({ bridges, ports, ingress }: HostRules): void {
    for (const map of [this.#bridges, this.#ports, this.#ingress]) map.clear()
    for (const bridge of bridges) this.withBridge(bridge)
    this.withPorts({ add: ports, remove: [] })
    this.withIngress({ add: ingress, remove: [] })
  }

  // The following methods change this object in place, and return a function that undoes the change.

  withBridge(bridge: BridgeSettings): Undo {
    return change(this.#bridges, { add: [bridge], remove: [] }, bridgeKey)
  }
  withoutBridge(bridge: BridgeSettings): Undo {
    return change(this.#bridges, { add: [], remove: [bridge] }, bridgeKey)
  }
  withPorts(changes: { readonly add: readonly PublishedPort[]; readonly remove: readonly PublishedPort[] }): Undo {
    return change(this.#ports, changes, portKey)
  }
  withIngress(changes: { readonly add: readonly IngressPort[]; readonly remove: readonly IngressPort[] }): Undo {
    return change(
      this.#ingress,
      changes,
      ({ protocol, port, address, hostIp }) => `${protocol} ${port} ${familyOf(address)} ${hostIp}`,
    )
  }
}

const bridgeKey = ({ name }: BridgeSettings): string => name

function portKey({ protocol, hostIp, hostPort, containerIp, containerPort }: PublishedPort): string {
  return [protocol, hostIp, hostPort, containerIp, containerPort].join(' ')
}

function change<T>(
  map: Map<string, T>,
  { add, remove }: { readonly add: readonly T[]; readonly remove: readonly T[] },
  keyOf: (value: T) => string,
): Undo {
  for (const value of remove) map.delete(keyOf(value))
  for (const value of add) map.set(keyOf(value), value)
  return () => {
    for (const value of add) map.delete(keyOf(value))
    for (const value of remove) map.set(keyOf(value), value)
  }
}
