/** Finds the host names that send visitors to a node. */
import { promises as dns } from 'node:dns'
import type { LossForecast } from '../../../api/generated/node-loss.ts'

const LOOKUPS_MAX = 100
const DNS_TIMEOUT_MS = 2_000
/** Stands for the `*` of a wildcard. */
const ANY_LABEL = 'shoal-check'

/**
 * only: DNS names no other ingress node, or there is none. also: it names this one and others. unknown: it names no
 * node, as behind a load balancer or NAT, or was not asked.
 */
export interface Domain {
  readonly host: string
  readonly names: 'only' | 'also' | 'unknown'
}

type LookUp = (host: string) => Promise<readonly string[]>

/** Leaves out the host names that lead to other nodes only. */
export async function findDomains(forecast: LossForecast, lookUp: LookUp = resolve): Promise<readonly Domain[]> {
  const { nodeId, hosts, ingress } = forecast
  const found = hosts.map(async (host, at): Promise<Domain | []> => {
    if (ingress.length === 1) return { host, names: 'only' }
    const addresses = at < LOOKUPS_MAX ? await lookUp(host.replace('*', ANY_LABEL)) : []
    const named = ingress.filter(node => node.addresses.some(address => addresses.includes(address)))
    if (named.length === 0) return { host, names: 'unknown' }
    return named.some(node => node.nodeId === nodeId) ? { host, names: named.length === 1 ? 'only' : 'also' } : []
  })
  return (await Promise.all(found)).flat()
}

async function resolve(host: string): Promise<readonly string[]> {
  const resolver = new dns.Resolver({ timeout: DNS_TIMEOUT_MS, tries: 1 })
  const answers = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)])
  return answers.flatMap(answer => (answer.status === 'fulfilled' ? answer.value : []))
}
