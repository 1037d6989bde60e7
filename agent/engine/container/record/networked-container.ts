import { portSourceLabels } from '../../../../src/api/engine/port-sources.ts'
import { COMPOSE_LINKS_LABEL, ONE_ADDRESS, type NetworkedContainer } from '../../../network/container-networks.ts'
import type { ContainerRecord } from './container-record.ts'
import { endpointsByNetwork } from './main-endpoint.ts'

/** The part of a record that networking needs. */
export function networkedContainer(
  record: Pick<ContainerRecord, 'id' | 'name' | 'config' | 'hostConfig' | 'endpoints' | 'hasLeftMode'>,
): NetworkedContainer {
  const { config, hostConfig } = record
  const links = config.Labels?.[COMPOSE_LINKS_LABEL]
  return {
    id: record.id,
    name: record.name,
    hostname: config.Hostname ?? '',
    domainname: config.Domainname ?? '',
    mode: config.NetworkDisabled === true ? 'none' : (hostConfig.NetworkMode ?? 'default'),
    endpoints: endpointsByNetwork(record.endpoints),
    hasLeftMode: record.hasLeftMode === true,
    portBindings: hostConfig.PortBindings ?? {},
    exposedPorts: Object.keys(config.ExposedPorts ?? {}),
    publishAllPorts: hostConfig.PublishAllPorts === true,
    portLabels: portSourceLabels(config.Labels ?? {}),
    ...(links !== undefined && {
      composeLinks: { mayRoute: mayRoute(hostConfig), hasOneAddress: links === ONE_ADDRESS },
    }),
    dns: hostConfig.Dns ?? [],
    dnsSearch: hostConfig.DnsSearch ?? [],
    dnsOptions: hostConfig.DnsOptions ?? [],
    extraHosts: hostConfig.ExtraHosts ?? [],
    links: hostConfig.Links ?? [],
    sysctls: hostConfig.Sysctls ?? {},
  }
}

function mayRoute({ Privileged, CapAdd }: ContainerRecord['hostConfig']): boolean {
  return Privileged === true || (CapAdd ?? []).some(name => /^(CAP_)?(NET_ADMIN|ALL)$/i.test(name))
}
