import { asksByHost } from '../container-files.ts'
import { hasIpv6, type EndpointRecord, type SandboxRecord } from '../network-records.ts'
import type { Overlays } from '../overlay/overlays.ts'
import type { Sandboxes } from '../sandboxes.ts'
import { ContainerNames } from './container-names.ts'
import type { LocalNames } from './dns-answer.ts'
import type { Upstream } from './dns-forwarder.ts'
import { RESOLVER_ADDRESS, type DnsServer } from './dns-server.ts'
import type { HostResolver } from './host-resolver.ts'
import type { SocketHolder } from './socket-holder.ts'

export interface ContainerResolversDeps {
  readonly dns: DnsServer
  readonly holder?: SocketHolder | undefined
  readonly sandboxes: Sandboxes
  readonly overlays: Overlays
  readonly isInternal: (networkId: string) => boolean
  /** Reads the host's resolv.conf on each call: it may change. */
  readonly hostResolver: () => HostResolver
}

/** Embedded resolvers of containers: which containers need one, its names, and the servers it forwards to. */
export class ContainerResolvers implements AsyncDisposable {
  readonly #deps: ContainerResolversDeps
  readonly #names: ContainerNames

  constructor(deps: ContainerResolversDeps) {
    this.#deps = deps
    this.#names = new ContainerNames({ sandboxes: deps.sandboxes, overlayTable: id => deps.overlays.get(id)?.table })
  }

  /** Names that the container's resolver answers by itself. */
  names(containerId: string): LocalNames {
    return this.#names.of(containerId)
  }

  /** To be called when the members or the table of a network changed. */
  invalidate(endpoints: readonly Pick<EndpointRecord, 'networkId'>[]): void {
    for (const { networkId } of endpoints) this.#names.invalidate(networkId)
  }

  /**
   * Whether the container is on a network whose members have DNS names: any but the default bridge and the hidden
   * gateway bridge.
   */
  hasNames(record: SandboxRecord): boolean {
    return record.endpoints.some(endpoint => !endpoint.isHidden && endpoint.networkName !== 'bridge')
  }

  isNeeded(record: SandboxRecord): boolean {
    return record.asksByHost === true || this.hasNames(record)
  }

  /** Whether the container reaches the host's name servers only through the daemon (D-771). */
  asksByHost(record: SandboxRecord): boolean {
    return record.endpoints.length > 0 && asksByHost(record.container, this.#deps.hostResolver(), hasIpv6(record))
  }

  /** @param mayHaveOldRules an earlier daemon's rules may still be in the namespace */
  async open(record: SandboxRecord, mayHaveOldRules: boolean): Promise<void> {
    const { dns, holder, hostResolver } = this.#deps
    const { netnsPath: netns, container } = record
    if (!dns.isOpen(netns)) {
      if (!this.isNeeded(record)) return
      const view = {
        names: this.#names.of(container.id),
        upstreams: () => upstreamsOf(record, this.#hasExternalAccess(container.id), hostResolver),
      }
      await dns.open(netns, view, mayHaveOldRules, mayHaveOldRules ? holder?.take(netns) : undefined)
    }
    const sockets = dns.socketsOf(netns)
    if (sockets !== undefined)
      holder?.hold({ netns, sockets, hasExternalAccess: this.#hasExternalAccess(container.id) })
  }

  /** To be called when the resolvers of all running containers are open after a restart. */
  endTakeover(): void {
    this.#deps.holder?.endTakeover()
  }

  close(record: SandboxRecord): void {
    this.#deps.holder?.release(record.netnsPath)
    this.#deps.dns.close(record.netnsPath)
  }

  /** nftables rules in the namespace that redirect port 53 to the resolver; undefined if there are none. */
  rules(record: SandboxRecord): string | undefined {
    return this.#deps.dns.rules(record.netnsPath)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#deps.dns[Symbol.asyncDispose]()
    this.#deps.holder?.[Symbol.dispose]()
  }

  /** A container that has only internal networks must not reach external DNS either, as in dockerd since 26.0. */
  #hasExternalAccess(containerId: string): boolean {
    const endpoints = this.#deps.sandboxes.get(containerId)?.endpoints ?? []
    return endpoints.some(({ networkId }) => !this.#deps.isInternal(networkId))
  }
}

/**
 * The servers that a container's queries are forwarded to. Those from `--dns` are queried from the container's
 * namespace: they may run in the container or on an internal network.
 */
export function upstreamsOf(
  { container, netnsPath }: SandboxRecord,
  hasExternalAccess: boolean,
  hostResolver: () => HostResolver,
): readonly Upstream[] {
  if (container.dns.length > 0)
    return container.dns.filter(ip => ip !== RESOLVER_ADDRESS).map(server => ({ server, netns: netnsPath }))
  return hasExternalAccess ? hostResolver().upstreams.map(server => ({ server })) : []
}
