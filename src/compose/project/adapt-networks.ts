import type { Faults } from '../load/faults.ts'
import type { ServiceModel } from '../model-service.ts'
import type { NetworkModel, StackModel } from '../model.ts'
import { reporterAt, type Reporter } from './reporter.ts'

const BRIDGE_OPTION = 'com.docker.network.bridge.'
const HOST_BINDING_OPTION = `${BRIDGE_OPTION}host_binding_ipv4`

/** Turns bridge networks into overlays, because a bridge connects only the containers of one node. */
export function withOverlays(model: StackModel, faults: Faults): StackModel {
  const networks = Object.entries(model.networks).map(
    ([name, network]) => [name, asOverlay(network, reporterAt(model, faults, ['networks', name]))] as const,
  )
  const services = Object.entries(model.services).map(
    ([name, service]) => [name, withDefaultAddress(service, model)] as const,
  )
  return { ...model, networks: Object.fromEntries(networks), services: Object.fromEntries(services) }
}

function asOverlay(network: NetworkModel, reporter: Reporter): NetworkModel {
  const { driver = 'bridge', driver_opts: given = {}, ...rest } = withoutUnusedPools(network)
  if (network.external === true || driver !== 'bridge') return network
  const options = Object.entries(given).filter(([key]) => !key.startsWith(BRIDGE_OPTION))
  for (const key of Object.keys(given).filter(each => each.startsWith(BRIDGE_OPTION) && each !== HOST_BINDING_OPTION))
    reporter.warn(['driver_opts', key], 'has no effect: the network is an overlay, which reaches all nodes')
  return options.length === 0 ? rest : { ...rest, driver_opts: Object.fromEntries(options) }
}

/** dockerd ignores the IPv6 subnet of a network without IPv6. */
function withoutUnusedPools(network: NetworkModel): NetworkModel {
  const { enable_ipv6: hasIpv6, ipam } = network
  if (hasIpv6 !== false || ipam?.config === undefined) return network
  return { ...network, ipam: { ...ipam, config: ipam.config.filter(({ subnet = '' }) => !subnet.includes(':')) } }
}

/** Copies a bridge's `host_binding_ipv4` to the service's ports, which would otherwise become public. */
function withDefaultAddress(service: ServiceModel, { networks }: StackModel): ServiceModel {
  const joined = Object.keys(service.networks ?? {})
  const address = (joined.length === 0 ? ['default'] : joined)
    .map(name => networks[name]?.driver_opts?.[HOST_BINDING_OPTION])
    .find(each => each !== undefined)
  if (address === undefined || service.ports === undefined) return service
  return { ...service, ports: service.ports.map(port => ({ ...port, host_ip: port.host_ip || address })) }
}

/** Adds a name by which other containers find the service, on each of its networks. */
export function withAlias(service: ServiceModel, alias: string): ServiceModel {
  const { network_mode: mode = 'default', networks = {} } = service
  if (mode !== 'default') return service
  const joined = Object.entries(Object.keys(networks).length === 0 ? { default: {} } : networks)
  const aliased = joined.map(([key, attachment]: [string, { readonly aliases?: readonly string[] }]) => {
    const aliases = [...new Set([...(attachment.aliases ?? []), alias])]
    return [key, { ...attachment, aliases }] as const
  })
  return { ...service, networks: Object.fromEntries(aliased) }
}
