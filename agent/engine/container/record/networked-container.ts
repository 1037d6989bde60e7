import { portSourceLabels } from '../../../../src/api/engine/port-sources.ts'
import type { NetworkedContainer } from '../../../network/container-networks.ts'
import type { ContainerRecord } from './container-record.ts'
import { endpointsByNetwork } from './main-endpoint.ts'

/** The part of a record that networking needs. */
export function networkedContainer(
  record: Pick<ContainerRecord, 'id' | 'name' | 'config' | 'hostConfig' | 'endpoints' | 'hasLeftMode'>,
): NetworkedContainer {
  const { config, hostConfig } = record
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
    dns: hostConfig.Dns ?? [],
    dnsSearch: hostConfig.DnsSearch ?? [],
    dnsOptions: hostConfig.DnsOptions ?? [],
    extraHosts: hostConfig.ExtraHosts ?? [],
    links: hostConfig.Links ?? [],
    sysctls: hostConfig.Sysctls ?? {},
  }
}
