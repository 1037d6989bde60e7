import { PORTS, type Family, type Layout, type Network } from './layout.ts'
import { ACCEPT_RULE } from './make-layout.ts'
import type { Outcome, Probe } from './prober.ts'

export interface Difference {
  readonly layout: Layout
  readonly probe: Probe
  /** Undefined where it is closed. */
  readonly shoal: Outcome | undefined
  readonly docker: Outcome | undefined
}

interface Intended {
  readonly reason: string
  matches(difference: Difference): boolean
}

function userRules({ savedRules, steps }: Layout, family: Family): readonly string[] {
  const start = `${family === 4 ? 'iptables' : 'ip6tables'} -I DOCKER-USER `
  const lines = [...savedRules, ...steps.map(step => step.line)]
  return lines.filter(line => line.startsWith(start)).map(line => line.slice(start.length))
}

const isRefusal = (rule: string, match: string): boolean => [`${match} -j DROP`, `${match} -j REJECT`].includes(rule)

/** The caller is on a bridge that has a way out, and no masquerade. */
function isUnmasqueraded({ layout, probe }: Difference): boolean {
  const caller = layout.members.find(member => member.name === probe.from.member)
  return caller?.networks.some(each => !each.isInternal && each.options['enable_ip_masquerade'] === 'false') ?? false
}

export const INTENDED: readonly Intended[] = [
  {
    reason: 'Containers without masquerade reach published ports like all others. Docker takes that for two bridges.',
    matches: difference =>
      isUnmasqueraded(difference) &&
      difference.probe.to.owner === 'h1' &&
      difference.docker === undefined &&
      difference.layout.members.some(({ ports }) =>
        ports.some(({ published, on }) => published === difference.probe.port && !['127.0.0.1', '[::1]'].includes(on)),
      ),
  },
  {
    // Datagrams show that the call itself is let through by both.
    reason: 'Containers without masquerade get their answers. Docker drops all packets for them from other links.',
    matches: difference => {
      const { layout, probe, shoal, docker } = difference
      const network = layout.networks.find(each => each.name === probe.to.network)
      const isRouted = network?.options[`gateway_mode_ipv${probe.family}`] === 'routed' && !network.isInternal
      return (
        isUnmasqueraded(difference) &&
        (probe.to.owner === 'neighbour' || isRouted) &&
        shoal?.isAnswered === true &&
        (probe.protocol !== 'udp' || docker?.by === shoal.by)
      )
    },
  },
  {
    reason: "The daemon's relay for IPv6 answers a datagram from the address that the route to its sender prefers.",
    matches: ({ probe: { to, family, protocol }, shoal, docker }) =>
      to.owner === 'h1' && family === 6 && protocol === 'udp' && shoal?.isAnswered === false && shoal.by === docker?.by,
  },
  {
    reason: 'A routed bridge without IPv6 has no port on the host. Docker relays one from IPv6.',
    matches: ({ layout, probe: { to, family, port }, shoal }) =>
      shoal === undefined &&
      to.owner === 'h1' &&
      family === 6 &&
      layout.members.some(
        ({ networks, ports }) =>
          ports.some(({ published }) => published === port) &&
          networks.some(({ hasIpv6, options }) => !hasIpv6 && options['gateway_mode_ipv4'] === 'routed'),
      ),
  },
  {
    reason:
      "Shoal keeps the caller's address, where Docker hides it. So a container on two networks may answer by the " +
      'other one, on which the answer is dropped.',
    matches: ({ layout, probe: { from, to, port }, shoal }) => {
      const [caller, called] = [
        layout.members.find(({ name }) => name === from.member),
        layout.members.find(({ name, ports }) =>
          to.owner === 'h1' ? ports.some(({ published }) => published === port) : to.owner === `${name}@h1`,
        ),
      ]
      const isShared = (network: Network): boolean =>
        network.name !== to.network && caller?.networks.some(({ name }) => name === network.name) === true
      return (
        shoal?.isAnswered !== true &&
        called !== undefined &&
        called.networks.length > 1 &&
        called.networks.some(isShared)
      )
    },
  },
  {
    reason: 'An ACCEPT in DOCKER-USER opens nothing: the tables of Shoal decide about the packet too.',
    matches: ({ layout, probe: { from, family, protocol, port }, shoal }) =>
      shoal === undefined &&
      from.name === 'neighbour' &&
      protocol === 'tcp' &&
      port === PORTS[2] &&
      userRules(layout, family).includes(ACCEPT_RULE),
  },
  {
    reason:
      "DOCKER-USER also filters a container's calls of published ports. Docker's proxy takes them past the chain.",
    matches: ({ layout, probe: { from, to, family, port }, shoal }) =>
      shoal === undefined &&
      from.member !== undefined &&
      to.owner === 'h1' &&
      layout.members.some(({ networks, ports }) =>
        ports.some(
          ({ published, protocol, target }) =>
            published === port &&
            userRules(layout, family).some(
              rule =>
                isRefusal(rule, `-p ${protocol} --dport ${target}`) ||
                networks.some(({ name }) => isRefusal(rule, `-o br-${name} -p ${protocol}`)),
            ),
        ),
      ),
  },
  {
    reason: 'While DOCKER-USER has rules, only the host may use the relay from IPv6, which bypasses them (D-941).',
    matches: ({ layout, probe: { from, to, family, port }, shoal }) =>
      shoal === undefined &&
      family === 6 &&
      from.name !== 'h1' &&
      to.owner === 'h1' &&
      userRules(layout, 4).length + userRules(layout, 6).length > 0 &&
      layout.members.some(
        ({ networks, ports }) =>
          ports.some(({ published }) => published === port) &&
          networks.some(({ hasIpv6, isInternal }) => !hasIpv6 && !isInternal),
      ),
  },
  {
    reason: 'Ports of the routing mesh answer over IPv6 too, where those of Docker hang (D-941).',
    matches: ({ layout, probe: { to, family, port }, shoal }) =>
      family === 6 &&
      /^h\d$/.test(to.owner) &&
      layout.members.some(
        ({ name, ports }) => name === shoal?.by && ports.some(each => each.on === 'ingress' && each.published === port),
      ),
  },
  {
    reason: 'Tasks cannot ping each other on the ingress network, which carries only calls of published ports.',
    matches: ({ probe: { from, to, protocol }, shoal }) =>
      shoal === undefined && from.member !== undefined && to.network === 'ingress' && protocol === 'icmp',
  },
]
