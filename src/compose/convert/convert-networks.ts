import type { NetworkCreateRequest } from '../../api/engine/engine-json.ts'
import type { NetworkAttachmentConfig } from '../../api/engine/swarm-json.ts'
import { GATEWAY_PRIORITY, LINK_LOCAL_IPS, VIRTUAL_IPS } from '../../api/swarm/host/endpoint-options.ts'
import { isPredefinedNetwork } from '../../api/swarm/predefined-networks.ts'
import type { NetworkModel } from '../model.ts'
import type { AttachmentModel, ServiceModel } from '../model-service.ts'
import { faultAt, nameOf, withNamespace, type Scope } from './scope.ts'

const DEFAULT = 'default'
const INTERFACE_NAME = 'com.docker.network.endpoint.ifname'

/** Networks that the stack creates: used by services, and not external. */
export function convertNetworks(scope: Scope): readonly NetworkCreateRequest[] {
  const used = new Set(
    Object.values(scope.model.services)
      .filter(service => !hasNetworkMode(scope, service))
      .flatMap(service => Object.keys(networksOf(service))),
  )
  return [...used].flatMap(key => {
    const definition = scope.model.networks[key]
    return definition?.external === true ? [] : [convertNetwork(scope, key, definition ?? {})]
  })
}

function convertNetwork(scope: Scope, key: string, network: NetworkModel): NetworkCreateRequest {
  const { ipam, driver = '' } = network
  const pools = ipam?.config ?? []
  return {
    Name: nameOf(scope, key, network),
    Driver: driver === '' ? 'overlay' : driver,
    Scope: 'swarm',
    Internal: network.internal,
    Attachable: network.attachable,
    Options: network.driver_opts,
    Labels: withNamespace(scope, network.labels),
    ...(scope.isShoal ? { EnableIPv4: network.enable_ipv4, EnableIPv6: network.enable_ipv6 } : {}),
    IPAM:
      ipam === undefined
        ? undefined
        : {
            Driver: ipam.driver,
            Config: pools.map(pool => ({
              Subnet: pool.subnet,
              ...(scope.isShoal
                ? { Gateway: pool.gateway, IPRange: pool.ip_range, AuxiliaryAddresses: pool.aux_addresses }
                : {}),
            })),
            ...(scope.isShoal ? { Options: ipam.options } : {}),
          },
  }
}

/**
 * Network attachments of a service with its short name as an alias, sorted by name, or by priority if given.
 * @param extraAliases additional aliases on all networks
 */
export function convertAttachments(
  scope: Scope,
  name: string,
  service: ServiceModel,
  extraAliases: readonly string[] = [],
): readonly NetworkAttachmentConfig[] {
  const attachments = Object.entries(networksOf(service)).map(([key, attachment]) => {
    const definition = scope.model.networks[key]
    if (definition === undefined && key !== DEFAULT)
      throw faultAt(
        scope,
        ['services', name, 'networks', key],
        `undefined network "${key}"; name it under the top-level "networks"`,
      )
    const target = nameOf(scope, key, definition)
    const aliases = [...(attachment.aliases ?? []), ...(isPredefinedNetwork(target) ? [] : [name, ...extraAliases])]
    const options = scope.isShoal
      ? { ...attachment.driver_opts, ...extraDriverOptions(attachment) }
      : attachment.driver_opts
    return {
      priority: scope.isShoal ? (attachment.priority ?? 0) : 0,
      config: {
        Target: target,
        Aliases: aliases.length === 0 ? undefined : aliases,
        DriverOpts: Object.keys(options ?? {}).length === 0 ? undefined : options,
      },
    }
  })
  return attachments
    .sort((a, b) => b.priority - a.priority || (a.config.Target < b.config.Target ? -1 : 1))
    .map(({ config }) => config)
}

/** Sent as driver options, because services have no fields for them, and all clients preserve options. */
function extraDriverOptions(attachment: AttachmentModel): Readonly<Record<string, string>> {
  const addresses = [attachment.ipv4_address, attachment.ipv6_address].filter(address => address !== undefined)
  return {
    ...(attachment.interface_name === undefined ? {} : { [INTERFACE_NAME]: attachment.interface_name }),
    ...(attachment.gw_priority === undefined ? {} : { [GATEWAY_PRIORITY]: String(attachment.gw_priority) }),
    ...(attachment.link_local_ips === undefined ? {} : { [LINK_LOCAL_IPS]: attachment.link_local_ips.join(',') }),
    ...(addresses.length === 0 ? {} : { [VIRTUAL_IPS]: addresses.join(',') }),
  }
}

function networksOf({ networks }: ServiceModel): Readonly<Record<string, AttachmentModel>> {
  return networks === undefined || Object.keys(networks).length === 0 ? { [DEFAULT]: {} } : networks
}

/** True if `network_mode` replaces all networks. */
export function hasNetworkMode({ isShoal }: Scope, { network_mode: mode = '' }: ServiceModel): boolean {
  return isShoal && mode !== '' && mode !== DEFAULT
}
