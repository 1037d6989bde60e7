/** Checks that the HTTP ingress runs behind the host names that `shoal up` prints. */
import { someNames } from '../../api/swarm/trouble/new-trouble.ts'
import { poll } from '../../base/async/poll.ts'
import { printable } from '../../base/text/printable.ts'
import type { IngressStatus, ProxyReport } from '../../features/ingress/model.ts'
import type { CliContext } from '../cli-context.ts'

const POLL_MS = 500
/** Long enough for a node to start its proxy, or to report why it cannot. */
const TIMEOUT_MS = 15_000

export interface ProxyFindings {
  /** Set if no node serves. */
  readonly fault?: string
  /** One for each cause, with the nodes that do not serve. */
  readonly warnings: readonly string[]
}

/** Waits, with a timeout, until each ingress node has said whether its proxy runs. */
export async function awaitProxies(context: CliContext): Promise<ProxyFindings> {
  let proxies: readonly ProxyReport[] | undefined
  const isDecided = async (): Promise<boolean> => {
    proxies = proxiesOf(await context.api().get('/shoal/ingress', { proxies: true }))
    return proxies === undefined || (proxies.length > 0 && proxies.every(({ State }) => State !== 'unconfirmed'))
  }
  await poll(isDecided, { clock: context.clock, signal: context.signal, intervalMs: POLL_MS, timeoutMs: TIMEOUT_MS })
  return proxies === undefined ? { warnings: [] } : findingsOf(proxies)
}

/** Older managers do not ask the nodes. They list the failures that nodes have reported, but not to a deployer. */
function proxiesOf({ Proxies, Nodes }: IngressStatus): readonly ProxyReport[] | undefined {
  if (Proxies !== undefined || Nodes.length === 0) return Proxies
  return Nodes.filter(({ State }) => State === 'ready').map(({ Hostname, Problem }) => ({
    Hostname,
    Problem,
    State: Problem === '' ? 'serving' : 'failed',
  }))
}

function findingsOf(proxies: readonly ProxyReport[]): ProxyFindings {
  const faulty = proxies.filter(({ State }) => State !== 'serving')
  const warnings = [...new Set(faulty.map(({ Problem }) => Problem))].map(problem => {
    const names = someNames(faulty.filter(({ Problem }) => Problem === problem).map(({ Hostname }) => Hostname))
    return printable(`The HTTP ingress does not serve on ${names}: ${problem}`)
  })
  return { warnings, ...(faulty.length === proxies.length && { fault: 'the HTTP ingress serves on no node' }) }
}
