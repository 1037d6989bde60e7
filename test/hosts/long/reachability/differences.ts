import { PORTS, type Family, type Layout } from './layout.ts'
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
