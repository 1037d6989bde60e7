/** A seed gives the networks, containers and published ports of one host, or of a cluster of two. */
import { Dice } from '../../builds/generated-builds/dice.ts'
import {
  HEARD_FILE,
  IMAGE,
  lanAddress,
  PORTS,
  prefixOf,
  serveWords,
  subnetOf,
  type Family,
  type Layout,
  type Member,
  type Network,
  type Port,
  type Step,
} from './layout.ts'

/** The last numbers of addresses on the lab's network: the host's second one, and that of its neighbour. */
export const SECOND = 51
export const NEIGHBOUR = 2
/** The one rule of DOCKER-USER that accepts. */
export const ACCEPT_RULE = `-i eth0 -p tcp --dport ${PORTS[2]} -j ACCEPT`

const FIRST_PUBLISHED = 8000
const DEFAULT_BRIDGE = 9
const HOST_ADDRESSES = ['127.0.0.1', lanAddress(1, 4), lanAddress(SECOND, 4), '0.0.0.0']
const HOST_ADDRESSES6 = ['[::1]', `[${lanAddress(1, 6)}]`, '[::]']

const words = (...parts: readonly (string | readonly string[])[]): string => parts.flat().join(' ')
const when = (condition: boolean, text: string): readonly string[] => (condition ? [text] : [])
const program = (name: string): string => `${IMAGE} /probe ${serveWords(name, HEARD_FILE)}`
const numbers = (count: number): readonly number[] => Array.from({ length: count }, (_, at) => at + 1)

export function makeBridges(seed: number): Layout {
  const dice = new Dice(seed)
  const bridge: Network = {
    name: 'bridge',
    number: DEFAULT_BRIDGE,
    hasIpv6: dice.chance(0.4),
    isInternal: false,
    options: { enable_icc: String(dice.chance(0.4)) },
  }
  const made = numbers(dice.between(3, 4)).map(number => makeBridge(dice, number))
  const networks = [bridge, ...made]
  const members = networks
    .flatMap(first => dice.several(first === bridge ? 2 : 1, first === bridge ? 3 : 2, () => first))
    .map((first, at) => ({
      name: `c${at + 1}`,
      networks: [first, ...dice.maybe(0.3, () => dice.pick(made.filter(other => other !== first)))],
      ports: makePorts(dice, () => (dice.chance(0.5) ? '' : dice.pick([...HOST_ADDRESSES, ...HOST_ADDRESSES6]))),
    }))
  const rules = dice.chance(0.5) ? makeUserRules(dice, made, members) : []
  const areSaved = dice.chance(0.5)
  const lines = [
    ...(areSaved ? [] : rules),
    ...made.map(network => createNetwork(network, 'bridge', 'com.docker.network.bridge.')),
    ...members.flatMap((member, at) => runOnBridges(dice, member, members.slice(0, at))),
  ]
  return {
    seed,
    daemonFlags: [
      `--bip=${prefixOf(bridge, 4)}1/24`,
      ...(bridge.hasIpv6 ? ['--ipv6', `--fixed-cidr-v6=${subnetOf(bridge, 6)}`] : []),
      ...when(bridge.options['enable_icc'] === 'false', '--icc=false'),
    ],
    savedRules: areSaved ? rules : [],
    steps: lines.map(line => ({ host: 1, line })),
    networks,
    members,
    containerCount: members.length,
  }
}

function makeBridge(dice: Dice, number: number): Network {
  const isInternal = dice.chance(0.25)
  const hasIpv6 = dice.chance(0.6)
  const modes = isInternal ? ['nat', 'isolated', 'isolated', 'routed'] : ['nat', 'routed', 'routed', 'nat-unprotected']
  const option = (chance: number, key: string, values: readonly string[]): (readonly [string, string])[] =>
    dice.maybe(chance, () => [key, dice.pick(values)] as const)
  const options = Object.fromEntries([
    ['name', `br-n${number}`] as const,
    ...option(0.3, 'enable_icc', ['false']),
    ...option(0.2, 'enable_ip_masquerade', ['false']),
    ...option(0.5, 'gateway_mode_ipv4', modes),
    ...option(hasIpv6 ? 0.5 : 0, 'gateway_mode_ipv6', modes),
    ...option(0.3, 'trusted_host_interfaces', ['eth0', 'eth0', 'eth0:br-n1', 'br-n2']),
    ...option(0.2, 'host_binding_ipv4', HOST_ADDRESSES),
  ])
  return { name: `n${number}`, number, hasIpv6, isInternal, options }
}

function makePort(dice: Dice, chooseOn: () => string): Port {
  return {
    protocol: dice.pick(['tcp', 'udp'] as const),
    published: FIRST_PUBLISHED + dice.serial(),
    target: dice.pick(PORTS.slice(0, -1)),
    on: chooseOn(),
  }
}

const makePorts = (dice: Dice, chooseOn: () => string): readonly Port[] =>
  dice.several(0, 2, () => makePort(dice, chooseOn))

function createNetwork(network: Network, driver: string, optionPrefix: string): string {
  return words(
    `docker network create -d ${driver} --subnet ${subnetOf(network, 4)}`,
    when(network.hasIpv6, `--ipv6 --subnet ${subnetOf(network, 6)}`),
    when(network.isInternal, '--internal'),
    Object.entries(network.options).map(([key, value]) => `-o ${optionPrefix}${key}=${value}`),
    network.name,
  )
}

function runContainer({ name, networks, ports }: Member, flags: readonly string[]): readonly string[] {
  return [
    words(
      `docker run -d --name ${name}`,
      networks.slice(0, 1).map(network => `--network ${network.name}`),
      ports.map(port => `-p ${port.on === '' ? '' : `${port.on}:`}${port.published}:${port.target}/${port.protocol}`),
      flags,
      program(name),
    ),
    ...networks.slice(1).map(network => `docker network connect ${network.name} ${name}`),
  ]
}

function runOnBridges(dice: Dice, member: Member, earlier: readonly Member[]): readonly string[] {
  // Those of the default bridge come first.
  const mayLink = member.networks[0]?.name === 'bridge' && earlier.length > 0
  return runContainer(member, [
    ...dice.maybe(0.5, () => `--expose ${dice.pick(PORTS.slice(0, -1))}/${dice.pick(['tcp', 'udp'])}`),
    ...dice.maybe(mayLink ? 0.7 : 0, () => `--link ${dice.pick(earlier).name}`),
  ])
}

/** Rules as Docker's manual has them. Each is put first, as dockerd may have ended the chain with a RETURN. */
function makeUserRules(dice: Dice, bridges: readonly Network[], members: readonly Member[]): readonly string[] {
  const ports = members.flatMap(member => member.ports)
  const matches = (family: Family): readonly string[] => [
    dice.pick([
      '-i eth0',
      ...ports.map(port => `-i eth0 -p ${port.protocol} -m conntrack --ctorigdstport ${port.published}`),
    ]),
    `-i eth0 ! -s ${lanAddress(NEIGHBOUR, family)}`,
    `-s ${subnetOf(dice.pick(bridges), family)} -d ${lanAddress(NEIGHBOUR, family)}`,
    `-i br-${dice.pick(bridges).name} -o eth0`,
    `-o br-${dice.pick(bridges).name} -p ${dice.pick(['tcp', 'udp'])}`,
    `-p ${dice.pick(['tcp', 'udp'])} --dport ${dice.pick(PORTS)}`,
  ]
  return dice.pick<readonly Family[]>([[4], [6], [4, 6], [4, 6]]).flatMap(family => {
    const tables = family === 4 ? 'iptables' : 'ip6tables'
    const rules = [
      ...dice.several(1, 3, () => `${dice.pick(matches(family))} -j ${dice.pick(['DROP', 'DROP', 'REJECT'])}`),
      ...dice.maybe(0.3, () => `-s ${lanAddress(NEIGHBOUR, family)} -p udp -j RETURN`),
      ...dice.maybe(0.2, () => ACCEPT_RULE),
      ...dice.maybe(0.6, () => `-m conntrack --ctstate ESTABLISHED,RELATED -j ${dice.pick(['RETURN', 'ACCEPT'])}`),
    ]
    return [`${tables} -N DOCKER-USER || true`, ...rules.map(rule => `${tables} -I DOCKER-USER ${rule}`)]
  })
}

export function makeCluster(seed: number): Layout {
  const dice = new Dice(seed)
  const networks = numbers(3).map((number): Network => ({
    name: `n${number}`,
    number,
    hasIpv6: dice.chance(0.3),
    isInternal: dice.chance(0.3),
    options: dice.chance(0.3) ? { encrypted: 'true' } : {},
  }))
  const attachable = dice.pick(networks)
  const services = numbers(4).map(number => makeService(dice, number, networks))
  const container: Member = { name: 'c1', networks: [attachable], ports: makePorts(dice, () => '') }
  const host = dice.between(1, 2)
  const steps: readonly Step[] = [
    ...networks
      .map(network => createNetwork(network, network === attachable ? 'overlay --attachable' : 'overlay', ''))
      .map(line => ({ host: 1, line })),
    // Before the services: dockerd gives up an attachment that is slow.
    ...runContainer(container, []).map(line => ({ host, line })),
    ...services.map(({ line }) => ({ host: 1, line })),
  ]
  return {
    seed,
    daemonFlags: [],
    savedRules: [],
    steps,
    networks,
    members: [...services.map(service => service.member), container],
    containerCount: services.reduce((sum, service) => sum + service.taskCount, 1),
  }
}

/** The first two have a port on the mesh, and all take turns on the hosts: each layout has traffic between hosts. */
function makeService(
  dice: Dice,
  number: number,
  overlays: readonly Network[],
): { readonly member: Member; readonly line: string; readonly taskCount: number } {
  const networks = [...new Set(dice.several(dice.chance(0.15) ? 0 : 1, 2, () => dice.pick(overlays)))]
  const name = `s${number}`
  const isOnMesh = number <= 2
  const hasVip = isOnMesh || dice.chance(0.5)
  const ports = [
    ...(isOnMesh ? [makePort(dice, () => 'ingress')] : []),
    ...makePorts(dice, () => (hasVip && dice.chance(0.5) ? 'ingress' : 'host')),
  ]
  const isGlobal = dice.chance(0.4)
  const line = words(
    `docker service create -d --no-resolve-image --name ${name} --endpoint-mode ${hasVip ? 'vip' : 'dnsrr'}`,
    isGlobal ? '--mode global' : `--constraint node.labels.host==${1 + (number % 2)}`,
    networks.map(network => `--network ${network.name}`),
    ports.map(port => `-p mode=${port.on},published=${port.published},target=${port.target},protocol=${port.protocol}`),
    program(name),
  )
  return { member: { name, networks, ports }, line, taskCount: isGlobal ? 2 : 1 }
}
