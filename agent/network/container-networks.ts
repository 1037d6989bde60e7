import type { EndpointSettings } from '../../src/api/engine/engine-json.ts'
import type { UserNamespace } from '../kernel/netns.ts'

/** Marks a task's container whose interfaces are laid out for `shoal up`. */
export const COMPOSE_LINKS_LABEL = 'shoal.compose-interfaces'
/** The label's value if eth0 is on the project's network. With any other, it is on the gateway bridge. */
export const ONE_ADDRESS = 'one-address'

/** Network settings of a container, as far as networking needs them. */
export interface NetworkedContainer {
  readonly id: string
  readonly name: string
  readonly hostname: string
  readonly domainname: string
  /** HostConfig.NetworkMode: default, bridge, none, host, container:<id>, or a network's name or id. */
  readonly mode: string
  /** The container is no longer on the network of its mode: only `endpoints` apply. */
  readonly hasLeftMode?: boolean
  /** Requested endpoints by network name or id, as in NetworkingConfig. */
  readonly endpoints: Readonly<Record<string, EndpointSettings>>
  /** HostConfig.PortBindings, e.g. "80/tcp" -> [{HostIp, HostPort}]; and all exposed ports with publishAll. */
  readonly portBindings: Readonly<
    Record<string, readonly { readonly HostIp?: string; readonly HostPort?: string }[] | null>
  >
  readonly exposedPorts: readonly string[]
  readonly publishAllPorts: boolean
  /** Labels that restrict the sources of published ports. Absent in older records. */
  readonly portLabels?: Readonly<Record<string, string>>
  /** Set if its interfaces are named as under Compose. `mayRoute`: it has NET_ADMIN. */
  readonly composeLinks?: { readonly mayRoute: boolean; readonly hasOneAddress?: boolean }
  readonly dns: readonly string[]
  readonly dnsSearch: readonly string[]
  readonly dnsOptions: readonly string[]
  /** "name:ip"; the ip may be "host-gateway". */
  readonly extraHosts: readonly string[]
  readonly links: readonly string[]
  readonly sysctls: Readonly<Record<string, string>>
}

/** Network settings of a running container. The engine stores them in the container's record. */
export interface ContainerSandbox {
  /** Path of the network namespace to run in; absent for host mode. */
  readonly netnsPath?: string
  /** For NetworkSettings.Networks, by network name. */
  readonly endpoints: Readonly<Record<string, EndpointSettings>>
  /** For NetworkSettings.Ports. */
  readonly ports: Readonly<Record<string, readonly { readonly HostIp: string; readonly HostPort: string }[] | null>>
  /** Contents for the container's /etc/hosts and /etc/resolv.conf. */
  readonly hosts: string
  readonly resolvConf: string
}

/**
 * Containers, as `network connect` and `disconnect` need them: these also apply to stopped containers.
 * createLocalNetworks() receives it as a function because containers and networks depend on each other.
 */
export interface ConnectableContainers {
  /** @throws `no-such-container` (not-found) */
  find(ref: string): Promise<{ readonly container: NetworkedContainer; readonly isRunning: boolean }>
  /**
   * Stores the container's new endpoints. `sandbox` has the current settings of a running container, including its new
   * hosts file. Durable when it resolves.
   */
  endpointsChanged(
    containerId: string,
    wanted: Pick<NetworkedContainer, 'endpoints' | 'hasLeftMode'>,
    sandbox: ContainerSandbox | undefined,
  ): Promise<void>
}

/** Networking as the container lifecycle uses it. */
export interface ContainerNetworks {
  /**
   * Creates the network namespace (owned by `userns`), connects all endpoints, publishes ports and starts the resolver.
   * Reverts everything on failure.
   */
  attach(container: NetworkedContainer, userns?: UserNamespace): Promise<ContainerSandbox>
  /** Reverts attach(); idempotent. Resolves when ports and names are free; the interfaces go in the background. */
  detach(containerId: string): Promise<void>
  /** Whether a TCP connection was ever begun in the container's namespace; true if it has none of its own. */
  hasOpenedTcp?(containerId: string): boolean
  /** Resolves when the interfaces of detached containers are gone. */
  departed?(): Promise<void>
  /**
   * Takes over the sandboxes of running containers after a daemon restart. Removes all others, except those of
   * containers in `leftAlone`.
   */
  restore(
    running: readonly { readonly container: NetworkedContainer; readonly sandbox: ContainerSandbox }[],
    leftAlone: ReadonlySet<string>,
  ): Promise<void>
  /**
   * Removes everything from the kernel when the daemon stops and no container runs. The next daemon builds the networks
   * again.
   */
  takeDown?(): Promise<void>
  /** Updates the name that other containers resolve. */
  rename(containerId: string, name: string): Promise<void>
  /**
   * Resolves the network references of a new container to full names or ids. Changes nothing.
   * @throws `no-such-network` (not-found), `ambiguous-reference` (invalid-argument)
   */
  choose(container: NetworkedContainer): Promise<Pick<NetworkedContainer, 'mode' | 'endpoints' | 'hasLeftMode'>>
}
