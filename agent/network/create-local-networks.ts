import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { EventMessage } from '../../src/api/engine/engine-json.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Random } from '../../src/base/random.ts'
import type { NetworkKernel } from '../kernel/network-kernel.ts'
import { needBridgeFilter } from './bridge/bridge-filter.ts'
import { ContainerAttachments } from './container-attachments.ts'
import type { ConnectableContainers } from './container-networks.ts'
import { DEFAULT_BRIDGE, type DefaultBridgeOptions } from './bridge/default-bridge.ts'
import { DnsServer } from './dns/dns-server.ts'
import { NetworkExaminer } from './doctor/network-examiner.ts'
import { EncryptedUnderlay } from './encryption/encrypted-underlay.ts'
import type { OwnKeys } from './encryption/own-keys.ts'
import { HostFirewall } from './bridge/host-firewall.ts'
import { HostForwarding, type ForwardingRecord } from './bridge/host-forwarding.ts'
import { readHostResolver, readIfThere, type ResolverOverrides } from './dns/host-resolver.ts'
import type { SocketHolder } from './dns/socket-holder.ts'
import { IngressGateway } from './overlay/ingress-gateway.ts'
import { DEFAULT_ADDRESS_POOLS, type AddressPoolOption } from './addresses/ipam.ts'
import { KnownNetworks } from './known-networks.ts'
import { LocalNetworks } from './local-networks.ts'
import { networkEvent } from './networks.ts'
import { NetworkRegistry } from './network-registry.ts'
import type { NetworkRecord, OverlayRecord, SandboxRecord } from './network-records.ts'
import type { OverlayAttachments } from './overlay/overlay-attachments.ts'
import { Overlays } from './overlay/overlays.ts'
import { PortPublisher } from './bridge/port-publisher.ts'
import { RecordFiles } from '../disk/record-files.ts'
import { Sandboxes } from './sandboxes.ts'
import { isSoundNetwork, isSoundSandbox } from './sound-records.ts'
import { HostListeners } from './bridge/host-listeners.ts'

export interface LocalNetworksOptions extends ResolverOverrides {
  readonly kernel: NetworkKernel
  /** Runtime state, lost at reboot: network namespaces and their records. */
  readonly execRoot: string
  readonly dataRoot: string
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  /** Containers; used only by connect() and disconnect(). */
  readonly containers: () => ConnectableContainers
  /** Fixed addresses of all containers, running or not. */
  readonly fixedAddresses?: () => ReadonlySet<string>
  readonly onEvent?: (event: EventMessage) => void
  /** Missing settings have dockerd's defaults. */
  readonly defaultBridge?: Partial<DefaultBridgeOptions>
  readonly addressPools?: readonly AddressPoolOption[]
  /** Default options of new networks, by driver. */
  readonly networkOptions?: Readonly<Record<string, Readonly<Record<string, string>>>>
  /** Addresses for "host-gateway"; empty or absent: those of the default bridge. */
  readonly hostGateways?: readonly string[]
  /** False: the daemon writes no firewall rules of that family, and the administrator must provide them. */
  readonly hasRules?: { readonly ipv4: boolean; readonly ipv6: boolean }
  /** False: the daemon does not enable IP forwarding. */
  readonly forwards?: boolean
  /** False: if the daemon enables IP forwarding, the host also routes for its neighbours. */
  readonly closesForwarding?: boolean
  /** False: ports at [::] are published only for containers with IPv6. */
  readonly hasProxy?: boolean
  /** Allocates addresses on attachable overlays for plain containers. Absent: such containers are refused. */
  readonly overlayAttachments?: OverlayAttachments
  /** Absent: name lookups fail once this process has ended. */
  readonly holder?: SocketHolder
}

/**
 * Creates the networking of this host and sets up its stored networks. Call restore() before the first attach().
 * Disposing it stops the resolvers; containers keep their networks.
 */
export async function createLocalNetworks(options: LocalNetworksOptions): Promise<LocalNetworks> {
  const { kernel, clock, random, logger } = options
  const netnsFolder = join(options.execRoot, 'netns')
  const bridge: DefaultBridgeOptions = {
    ...DEFAULT_BRIDGE,
    ...options.defaultBridge,
    // A boot empties the exec root.
    outlivesPools: options.defaultBridge?.outlivesPools === true && existsSync(join(options.execRoot, 'sandboxes')),
  }
  const families = ([4, 6] as const).filter(family =>
    family === 4 ? options.hasRules?.ipv4 !== false : options.hasRules?.ipv6 !== false && kernel.hasIpv6,
  )
  const forwarding = new HostForwarding(kernel, {
    files: new RecordFiles<ForwardingRecord>(join(options.execRoot, 'forwarding'), {
      durable: false,
      logger,
      isSound: (_, record) => Array.isArray(record.idleBridges),
    }),
    isAllowed: options.forwards !== false,
    isClosing: options.closesForwarding !== false,
  })
  const firewall = new HostFirewall(kernel, { families, forwarding, clock, logger })
  const listeners = new HostListeners(kernel)
  const publisher = new PortPublisher({ kernel, firewall, listeners, random, hasProxy: options.hasProxy !== false })
  const registry = new NetworkRegistry({
    kernel,
    firewall,
    clock,
    random,
    logger,
    files: new RecordFiles<NetworkRecord>(join(options.dataRoot, 'networks'), {
      durable: true,
      logger,
      isSound: isSoundNetwork,
    }),
    defaults: {
      pools: options.addressPools ?? DEFAULT_ADDRESS_POOLS,
      mtu: bridge.mtu,
      options: options.networkOptions ?? {},
      ...(bridge.bridge === 'none' ? {} : { defaultBridge: bridge }),
    },
    nameservers: () => readHostResolver(options).upstreams,
  })
  const ingress = new IngressGateway({
    kernel,
    firewall,
    publisher,
    bridge: needs => registry.gatewayBridge(needs),
    logger,
  })
  const encryption = new EncryptedUnderlay({
    kernel,
    files: new RecordFiles<OwnKeys>(join(options.execRoot, 'network-keys'), {
      durable: false,
      logger,
      isSound: (_, record) => Array.isArray(record.keys) && record.keys.length > 0,
    }),
    netns: join(netnsFolder, 'encrypted'),
    clock,
    random,
    logger,
  })
  const overlays = new Overlays({
    encryption,
    kernel,
    files: new RecordFiles<OverlayRecord>(join(options.execRoot, 'overlays'), {
      durable: false,
      logger,
      isSound: (_, record) => typeof record.table === 'object',
    }),
    netnsFolder,
    ingress,
    firewall,
    logger,
    clock,
    hasMembers: id => sandboxes.members(id).length > 0,
  })
  const sandboxes = new Sandboxes({
    kernel,
    publisher,
    random,
    logger,
    netnsFolder,
    fixedAddresses: options.fixedAddresses ?? (() => new Set()),
    files: new RecordFiles<SandboxRecord>(join(options.execRoot, 'sandboxes'), {
      durable: false,
      logger,
      isSound: isSoundSandbox,
    }),
  })
  if (registry.records().some(record => record.bridge?.icc === false))
    await needBridgeFilter(kernel).catch((err: unknown) =>
      logger.error('containers on bridges without icc may reach each other', { err }),
    )
  registry.start()
  for (const endpoint of sandboxes.all().flatMap(record => record.endpoints))
    registry.network(endpoint.networkId)?.addresses.claim(endpoint)
  await overlays.start()
  await firewall.replace({
    bridges: registry.bridges(),
    ports: sandboxes.all().flatMap(record => record.ports),
    ingress: ingress.ports(),
  })
  const known = new KnownNetworks(registry, overlays)
  const attachments = new ContainerAttachments({
    kernel,
    registry,
    overlays,
    known,
    sandboxes,
    publisher,
    firewall,
    logger,
    netnsFolder,
    dns: new DnsServer({ kernel, clock, random, logger }),
    holder: options.holder,
    hostResolver: () => readHostResolver(options),
    hostGateways: options.hostGateways ?? [],
    hostHosts: () => readIfThere('/etc/hosts'),
  })
  return new LocalNetworks({
    registry,
    overlays,
    known,
    attachments,
    ingress,
    firewall,
    listeners,
    examiner: new NetworkExaminer({
      kernel,
      registry,
      overlays,
      attachments,
      firewall,
      clock,
      random,
      logger,
      netnsFolder,
    }),
    clock,
    logger,
    containers: options.containers,
    emit: (action, subject) => options.onEvent?.(networkEvent(action, subject, clock.nowMs())),
    overlayAttachments: options.overlayAttachments,
  })
}
