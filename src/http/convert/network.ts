import { make, type Draft } from '../../api/codec/codec.ts'
import type { IPAM, IPAMConfig, Network as NetworkJson, NetworkCreateRequest } from '../../api/engine/engine-json.ts'
import type { SwarmIpamOptions } from '../../api/engine/swarm-json.ts'
import type { Network } from '../../api/generated/objects.ts'
import type { IpamConfig, IpamOptions, NetworkSpec } from '../../api/generated/specs.ts'
import { driverToJson } from './common.ts'
import { some, timeText } from './json-value.ts'

const VNI_OPTION = 'com.docker.network.driver.overlay.vxlanid_list'

/** Converts a swarm network for GET /networks. */
export function networkToJson(network: Network): NetworkJson {
  const { spec, state } = network
  return {
    Name: spec?.annotations?.name ?? '',
    Id: network.id,
    Created: timeText(network.meta?.createdAtMs ?? 0),
    Scope: 'swarm',
    Driver: state?.driver || spec?.driver?.name || 'overlay',
    EnableIPv4: spec?.ipv4Disabled !== true,
    EnableIPv6: spec?.ipv6Enabled ?? false,
    IPAM: ipamToJson(ipamInForce(network)),
    Internal: spec?.internal ?? false,
    Attachable: spec?.attachable ?? false,
    Ingress: spec?.ingress ?? false,
    ConfigFrom: { Network: spec?.configFrom ?? '' },
    ConfigOnly: spec?.configOnly ?? false,
    Containers: null,
    Options: networkOptions(network),
    Labels: spec?.annotations?.labels ?? {},
  }
}

/** Converts the body of POST /networks/create for a swarm network. */
export function networkSpecFromJson(json: NetworkCreateRequest): NetworkSpec {
  return make('NetworkSpec', {
    annotations: { name: json.Name ?? '', labels: json.Labels ?? {} },
    driver: { name: json.Driver || 'overlay', options: json.Options ?? {} },
    ipam:
      json.IPAM == null
        ? undefined
        : {
            driver: { name: json.IPAM.Driver ?? '', options: json.IPAM.Options ?? {} },
            configs: (json.IPAM.Config ?? []).map(ipamConfigFromJson),
          },
    internal: json.Internal ?? false,
    attachable: json.Attachable ?? false,
    ingress: json.Ingress ?? false,
    ipv6Enabled: json.EnableIPv6 ?? false,
    ...(json.EnableIPv4 === false ? { ipv4Disabled: true } : {}),
    configOnly: json.ConfigOnly ?? false,
    configFrom: json.ConfigFrom?.Network ?? '',
  })
}

/** The user's options, the driver's, and the VXLAN id under Docker's name for it. */
export function networkOptions({ spec, state }: Network): Readonly<Record<string, string>> {
  const vni: Readonly<Record<string, string>> =
    state === undefined || state.vni === 0 ? {} : { [VNI_OPTION]: String(state.vni) }
  return { ...spec?.driver?.options, ...state?.options, ...vni }
}

export function ipamOfSpec({ spec }: Network): SwarmIpamOptions | undefined {
  return swarmIpam(spec?.ipam)
}
export function ipamOfState(network: Network): SwarmIpamOptions | undefined {
  return swarmIpam(ipamInForce(network))
}

/** IPv4 and IPv6, in this order. */
function ipamInForce({ spec, state }: Network): IpamOptions | undefined {
  if (state?.ipam === undefined) return spec?.ipam
  return state.ipv6 === undefined ? state.ipam : { ...state.ipam, configs: [...state.ipam.configs, state.ipv6] }
}

/**
 * Merges the swarm's networks into the engine's. A network in both keeps the host's containers and peers. A swarm
 * network that only the host still has was removed, and is omitted.
 */
export function mergeNetworks(local: readonly NetworkJson[], swarm: readonly Network[]): readonly NetworkJson[] {
  const byId = new Map(local.map(network => [network.Id, network]))
  const merged = swarm.map(network => mergeNetwork(byId.get(network.id), network))
  const swarmIds = new Set(swarm.map(({ id }) => id))
  return [...local.filter(({ Id, Scope }) => Scope !== 'swarm' && !swarmIds.has(Id ?? '')), ...merged]
}

export function mergeNetwork(local: NetworkJson | undefined, swarm: Network): NetworkJson {
  const json = networkToJson(swarm)
  return local === undefined
    ? json
    : {
        ...json,
        // Node-local driver: only the host knows its addresses.
        ...(json.Driver === 'overlay'
          ? {}
          : { IPAM: local.IPAM, Options: local.Options, EnableIPv6: local.EnableIPv6 }),
        Containers: local.Containers ?? {},
        Peers: local.Peers,
      }
}

function ipamToJson(ipam: IpamOptions | undefined): IPAM {
  return {
    Driver: ipam?.driver?.name || 'default',
    Options: some(ipam?.driver?.options) ?? null,
    Config: (ipam?.configs ?? []).map((config): IPAMConfig => ({
      Subnet: some(config.subnet),
      IPRange: some(config.range),
      Gateway: some(config.gateway),
      AuxiliaryAddresses: some(config.reserved),
    })),
  }
}

function ipamConfigFromJson(json: IPAMConfig): Draft<IpamConfig> {
  return {
    subnet: json.Subnet ?? '',
    range: json.IPRange ?? '',
    gateway: json.Gateway ?? '',
    reserved: json.AuxiliaryAddresses ?? {},
  }
}

function swarmIpam(ipam: IpamOptions | undefined): SwarmIpamOptions | undefined {
  return ipam === undefined
    ? undefined
    : {
        Driver: driverToJson(ipam.driver) ?? {},
        Configs: some(
          ipam.configs.map(({ subnet, range, gateway }) => ({
            Subnet: some(subnet),
            Range: some(range),
            Gateway: some(gateway),
          })),
        ),
      }
}
