import type { NetworkedContainer } from '../container-networks.ts'
import { addressesIn } from '../dns/all-addresses.ts'
import type { EndpointRecord, SandboxRecord } from '../network-records.ts'
import { familyOf } from '../../../src/base/ip-address.ts'
import type { LinkedPort } from './firewall-rules.ts'

/** A `--link` on the default bridge to a container that runs. */
export interface ContainerLink {
  readonly alias: string
  readonly target: NetworkedContainer
  readonly endpoint: EndpointRecord
}

export function linksOf(container: NetworkedContainer, all: readonly SandboxRecord[]): readonly ContainerLink[] {
  return container.links.flatMap(link => {
    const [ref = '', alias = ref] = link.replace(/^\//, '').split(':')
    const record = all.find(each => each.container.name === ref) ?? all.find(each => each.container.id.startsWith(ref))
    const endpoint = record === undefined ? undefined : defaultBridgeEndpoint(record)
    return record === undefined || endpoint === undefined ? [] : [{ alias, target: record.container, endpoint }]
  })
}

/** The ports that links open on a default bridge without icc: those that the linked containers expose. */
export function linkedPorts(all: readonly SandboxRecord[]): readonly LinkedPort[] {
  return all.flatMap(record => {
    const sourceEndpoint = defaultBridgeEndpoint(record)
    if (sourceEndpoint === undefined) return []
    return linksOf(record.container, all).flatMap(({ target, endpoint }) =>
      addressesIn(sourceEndpoint).flatMap(from =>
        addressesIn(endpoint)
          .filter(to => familyOf(to) === familyOf(from))
          .flatMap(to => exposedPorts(target).map(port => ({ from, to, ...port }))),
      ),
    )
  })
}

function defaultBridgeEndpoint({ endpoints }: SandboxRecord): EndpointRecord | undefined {
  return endpoints.find(({ networkName }) => networkName === 'bridge')
}

function exposedPorts(container: NetworkedContainer): readonly Pick<LinkedPort, 'protocol' | 'port'>[] {
  return container.exposedPorts.flatMap(text => {
    const [, port, protocol = 'tcp'] = /^(\d{1,5})(?:\/(tcp|udp|sctp))?$/.exec(text) ?? []
    return Number(port) <= 65_535 ? [{ protocol: protocol as LinkedPort['protocol'], port: Number(port) }] : []
  })
}
