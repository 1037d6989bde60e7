import type { IngressNode, IngressProblem } from '../model/ingress-json.ts'

/** The addresses of a name; undefined when no name server answers. */
export type LookUp = (host: string) => Promise<readonly string[] | undefined>

const HOSTS_MAX = 100

/** Names that lead elsewhere. These are hints, because a load balancer may stand before the nodes. */
export async function dnsHints(
  hosts: readonly string[],
  nodes: readonly IngressNode[],
  lookUp: LookUp,
): Promise<readonly IngressProblem[]> {
  const own = nodes.map(({ Addr }) => Addr)
  const names = [...new Set(hosts)].filter(host => !host.startsWith('*')).slice(0, HOSTS_MAX)
  const hints = await Promise.all(
    names.map(async (host): Promise<readonly IngressProblem[]> => {
      const found = await lookUp(host)
      if (found === undefined || found.some(address => own.includes(address))) return []
      const [message, remedy] =
        found.length === 0
          ? ['has no address in DNS', `add an A or AAAA record with the public address of a node (${own.join(', ')})`]
          : [
              `leads to ${found.join(', ')}, which is no node`,
              'right for a load balancer or a router with port forwarding',
            ]
      return [{ Level: 'hint', Message: `${host} ${message}`, Remedy: remedy, Hosts: [host] }]
    }),
  )
  return hints.flat()
}
