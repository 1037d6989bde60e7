import type { EndpointSettings } from '../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { linksOf } from './bridge/container-links.ts'
import { extraHostLines, hostsFile, resolvConf } from './container-files.ts'
import type { ContainerSandbox, NetworkedContainer } from './container-networks.ts'
import type { ContainerResolvers } from './dns/container-resolvers.ts'
import type { HostResolver } from './dns/host-resolver.ts'
import { endpointJson, portsJson } from './network-json.ts'
import { hasIpv6, type EndpointRecord, type SandboxRecord } from './network-records.ts'
import type { NetworkRegistry } from './network-registry.ts'
import type { Overlays } from './overlay/overlays.ts'
import type { Sandboxes } from './sandboxes.ts'

export interface SandboxSettingsDeps {
  readonly registry: NetworkRegistry
  readonly sandboxes: Sandboxes
  readonly overlays: Overlays
  readonly resolvers: ContainerResolvers
  readonly hostResolver: () => HostResolver
  /** Text of the host's /etc/hosts, for containers in its namespace. */
  readonly hostHosts: () => string
  /** Addresses for "host-gateway"; empty: the default bridge's. */
  readonly hostGateways: readonly string[]
}

/** Network settings of a container for `docker inspect`, and its hosts file and resolv.conf. */
export class SandboxSettings {
  readonly #deps: SandboxSettingsDeps

  constructor(deps: SandboxSettingsDeps) {
    this.#deps = deps
  }

  /** Settings for a container with its own network namespace. */
  ofSandbox(record: SandboxRecord): ContainerSandbox {
    const { container } = record
    // The hidden endpoint is the automatic one on the gateway bridge, which `docker inspect` does not show.
    const visible = record.endpoints.filter(endpoint => !endpoint.isHidden)
    const endpoints =
      container.mode === 'none'
        ? { none: this.#bareEndpoint('none') }
        : Object.fromEntries(visible.map(endpoint => [endpoint.networkName, endpointJson({ container, endpoint })]))
    return {
      netnsPath: record.netnsPath,
      endpoints,
      ports:
        record.endpoints.some(endpoint => endpoint.driver === 'bridge') || record.endpoints.length === 0
          ? portsJson(container, record.ports)
          : {},
      hosts: hostsFile(container, {
        endpoints: this.#withoutIngress(visible),
        hostGateways: this.#hostGateways(),
        linked: this.#linked(container),
      }),
      resolvConf: resolvConf(container, this.#deps.hostResolver(), {
        isEmbedded: this.#deps.resolvers.isNeeded(record),
        hasNames: this.#deps.resolvers.hasNames(record),
        hasIpv6: hasIpv6(record),
      }),
    }
  }

  /** Settings for a container in the host's network namespace. */
  ofHost(container: NetworkedContainer): ContainerSandbox {
    const host = this.#deps.hostResolver()
    const hasCustomDns = container.dns.length + container.dnsSearch.length + container.dnsOptions.length > 0
    const extra = container.extraHosts.flatMap(each => extraHostLines(each, this.#hostGateways()))
    return {
      endpoints: { host: this.#bareEndpoint('host') },
      ports: {},
      hosts: this.#deps.hostHosts() + extra.map(line => `${line}\n`).join(''),
      resolvConf: resolvConf(hasCustomDns ? container : { ...container, dns: host.nameservers }, host, {
        isEmbedded: false,
        hasNames: false,
        hasIpv6: true,
        isHost: true,
      }),
    }
  }

  /**
   * Settings for a container in another container's network namespace.
   * @throws `no-sandbox` (conflict) if the other container is not running
   */
  ofShared({ mode }: NetworkedContainer): ContainerSandbox {
    const ref = mode.slice('container:'.length)
    const target = this.#deps.sandboxes
      .all()
      .find(({ container: { id, name } }) => id === ref || name === ref || (ref.length >= 12 && id.startsWith(ref)))
    if (target === undefined)
      throw new ShoalError('conflict', 'no-sandbox', `cannot join network of a non running container: ${ref}`)
    return { ...this.ofSandbox(target), endpoints: {}, ports: {} }
  }

  /**
   * The endpoints to list in /etc/hosts. Other containers cannot reach an address on the ingress network, so it is
   * listed only if the container has no other.
   */
  #withoutIngress(endpoints: readonly EndpointRecord[]): readonly EndpointRecord[] {
    const others = endpoints.filter(({ networkId }) => this.#deps.overlays.get(networkId)?.table.ingress !== true)
    return others.length > 0 ? others : endpoints
  }

  #bareEndpoint(name: string): EndpointSettings {
    return {
      IPAMConfig: null,
      Links: null,
      Aliases: null,
      MacAddress: '',
      DriverOpts: null,
      NetworkID: this.#deps.registry.byName(name)?.id ?? '',
      EndpointID: '',
      Gateway: '',
      IPAddress: '',
      IPPrefixLen: 0,
    }
  }

  /** Addresses for "host-gateway": the daemon's `--host-gateway-ip`, or the default bridge's. */
  #hostGateways(): readonly string[] {
    if (this.#deps.hostGateways.length > 0) return this.#deps.hostGateways
    const bridge = this.#deps.registry.byName('bridge')?.bridge
    const bridgeGateways = [bridge?.gateway ?? '', bridge?.ipv6?.gateway ?? ''].filter(ip => ip !== '')
    return bridgeGateways.length > 0 ? bridgeGateways : ['127.0.0.1']
  }

  /** Links on the default bridge are lines of the hosts file, because that network has no resolver. */
  #linked(container: NetworkedContainer): readonly { readonly address: string; readonly names: readonly string[] }[] {
    return linksOf(container, this.#deps.sandboxes.all()).map(({ alias, target, endpoint }) => ({
      address: endpoint.address,
      names: [alias, target.id.slice(0, 12), target.name],
    }))
  }
}
