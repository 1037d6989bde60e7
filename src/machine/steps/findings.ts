/** What the survey of a host means for the user: what to know, what to agree to, and what to mend first. Pure. */
import type { Network } from '../../api/engine/engine-json.ts'
import type { Service, Swarm } from '../../api/engine/swarm-json.ts'
import { HTTP_INGRESS, HTTP_NODES } from '../../api/swarm/http/ingress-settings.ts'
import { counted } from '../../api/swarm/trouble/new-trouble.ts'
import { overlapping } from '../../base/address-pool.ts'
import { VOLUME_PORT, WIREGUARD_PORTS, type ClusterPorts } from './open-ports.ts'
import type { Port } from './probe-ports.ts'
import type { Listener, PackagePlan, Survey } from './survey.ts'

export interface Finding {
  /** A `risk` needs the user's consent, and a `problem` stops the command. */
  readonly kind: 'note' | 'risk' | 'problem'
  readonly text: string
}

/** The cluster that a host is about to join. A new one has no `swarm`, services or networks. */
export interface Destination extends Omit<ClusterPorts, 'isEncrypted'> {
  readonly swarm: Swarm | undefined
  readonly services: readonly Service[]
  readonly networks: readonly Network[]
  readonly addressPools: readonly string[]
}

interface WantedPort extends Finding {
  readonly port: Port
  /** Shoal only closes the port to other hosts. */
  readonly sparesLoopback?: boolean
}

const IPV6_ONLY =
  'it has no route for IPv4, so builds and containers reach the internet only with IPv6: add --engine-opt ipv6=true, ' +
  'and set "enable_ipv6: true" on the networks of Compose files. Registries without IPv6 need a mirror or NAT64'

const note = (text: string): Finding => ({ kind: 'note', text })

export function packageFindings({ installs, upgrades, failure }: PackagePlan, isExact: boolean): readonly Finding[] {
  if (failure !== undefined) return [note(`apt cannot plan the installation: ${failure}`)]
  const others = installs.length === 0 ? '' : ` and ${counted(installs.length, 'package')}: ${installs.join(', ')}`
  return [
    note(`installs Shoal${others}${isExact ? '' : ', with what dnf adds or upgrades for them'}`),
    ...(isExact ? [note(`upgrades ${upgrades.length === 0 ? 'no package' : upgrades.join(', ')}`)] : []),
  ]
}

export function networkFindings(survey: Survey, destination: Destination | undefined): readonly Finding[] {
  const { privateSubnets, outsideAddress, lacksIpv4 } = survey
  return [
    ...(privateSubnets.length === 0 ? [] : [`private subnets: ${privateSubnets.join(', ')}`]),
    ...(destination === undefined ? [] : hiddenSubnets(privateSubnets, destination)),
    ...(outsideAddress === undefined ? [] : [`behind NAT: nodes in other networks will reach it at ${outsideAddress}`]),
    ...(lacksIpv4 ? [IPV6_ONLY] : []),
  ].map(note)
}

function hiddenSubnets(subnets: readonly string[], { networks, addressPools }: Destination): readonly string[] {
  return subnets.flatMap(subnet => {
    const names = networks
      .filter(({ IPAM }) => overlapping([subnet], IPAM?.Config?.flatMap(({ Subnet }) => Subnet ?? []) ?? []).length > 0)
      .map(({ Name }) => Name)
    if (names.length > 0) return `${subnet} overlaps the network ${names.join(', ')}, whose tasks cannot reach it`
    const [pool] = overlapping(addressPools, [subnet])
    return pool === undefined ? [] : `${subnet} overlaps the address pool ${pool}, so a later network may hide it`
  })
}

/** The programs on the ports that Shoal will want. */
export function portFindings(survey: Survey, destination: Destination, isManager: boolean): readonly Finding[] {
  const { listeners } = survey
  if (listeners === undefined) return [note('its ports were not checked, since it lacks the program ss (iproute2)')]
  const wanted = [...clusterPorts(destination, survey, isManager), ...publishedPorts(destination)]
  const findings = wanted.flatMap(({ port, kind, text, sparesLoopback = false }): readonly Finding[] => {
    const found = listeners.find(each => listensOn(each, port) && !(sparesLoopback && each.isLoopback))
    return found === undefined ? [] : [{ kind, text: `${found.program} listens on ${port}, ${text}` }]
  })
  return findings.length > 0 ? findings : [note('nothing listens on the ports that Shoal will want')]
}

/** Only a daemon can read which ports the kept cluster publishes, and by then it has taken them. */
export function keptClusterRisk(folder: string, { listeners = [] }: Survey): string {
  const programs = new Set(listeners.map(({ program, first, protocol }) => `${program} on ${first}/${protocol}`))
  const others = programs.size === 0 ? '' : ` (${[...programs].join(', ')})`
  return (
    `${folder} has the cluster of an earlier installation. Its services will run again, and take their ports even ` +
    `from the programs that listen now${others}. To start afresh, move that folder away`
  )
}

function listensOn({ protocol, first, last }: Listener, port: Port): boolean {
  const number = Number.parseInt(port)
  return port.endsWith(protocol) && first <= number && number <= last
}

function clusterPorts(
  destination: Destination,
  { isInDockerSwarm }: Survey,
  isManager: boolean,
): readonly WantedPort[] {
  const otherwise = (flag: string): string =>
    destination.swarm === undefined ? `. Choose another port with ${flag}` : ''
  const closed = (port: Port, remedy = ''): WantedPort => ({
    port,
    kind: 'risk',
    text: `which Shoal would close to hosts outside the cluster${remedy}`,
    sparesLoopback: true,
  })
  return [
    {
      port: `${destination.swarmPort}/tcp`,
      kind: isManager ? 'problem' : 'note',
      text: `which a manager needs${isManager ? otherwise('--swarm-port') || '. Add the host with --worker' : ''}`,
    },
    closed(`${destination.dataPathPort}/udp`, otherwise('--data-path-port')),
    ...[...WIREGUARD_PORTS, ...(isInDockerSwarm ? [] : [VOLUME_PORT])].map(port => closed(port)),
  ]
}

function publishedPorts({ swarm, services }: Destination): readonly WantedPort[] {
  const labels = swarm?.Spec?.Labels ?? {}
  // A new node has no labels, so it serves no ingress that is limited to some nodes.
  const servesHttp = labels[HTTP_INGRESS] === 'true' && !labels[HTTP_NODES]
  const http: Finding = servesHttp
    ? { kind: 'risk', text: 'and the HTTP ingress would take its visitors' }
    : note('and keeps it unless you give it to the HTTP ingress')
  const mesh = services.flatMap(({ Spec, Endpoint }) =>
    (Endpoint?.Ports ?? []).flatMap(({ Protocol, PublishedPort = 0, PublishMode }): readonly WantedPort[] => {
      const port: Port = `${PublishedPort}/${Protocol === 'udp' ? 'udp' : 'tcp'}`
      // The routing mesh leaves an SSH server its port.
      if (PublishMode === 'host' || Protocol === 'sctp' || port === '22/tcp') return []
      return [{ port, kind: 'risk', text: `and the service ${Spec?.Name ?? ''} would take its clients` }]
    }),
  )
  const unpublished = (['80/tcp', '443/tcp'] as const).filter(port => !mesh.some(each => each.port === port))
  return [...unpublished.map(port => ({ port, ...http })), ...mesh]
}
