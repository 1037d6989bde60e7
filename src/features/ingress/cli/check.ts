import { promises as dns } from 'node:dns'
import { print, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { INSPECT_FORMAT_HELP, renderObject } from '../../../cli/output/format.ts'
import { renderTable } from '../../../cli/output/table.ts'
import { isUnknownRoute } from '../../../client/api-client.ts'
import type {
  IngressProbeResult,
  IngressCheckReport,
  IngressNode,
  IngressProblem,
  CertificateCheckResult,
} from '../model.ts'
import { filterByHost, fetchIngressStatus, unknownHostError } from './read-ingress.ts'

const DNS_TIMEOUT_MS = 2_000
const EXIT_ERRORS_FOUND = 1

export const INGRESS_CHECK = command({
  usage: '[OPTIONS] [HOST]',
  examples: ['shoal ingress check', 'shoal ingress check app.example.com'],
  words: [0, 1],
  flags: { format: text(INSPECT_FORMAT_HELP, { short: 'f' }) },
  run: async (context, { words: [host], flags: { format } }) => {
    const ingress = await runCheck(context, host)
    const part = host === undefined ? ingress : filterByHost(ingress, host)
    const missing: readonly IngressProblem[] =
      host === undefined || part.Routes.length > 0
        ? []
        : [
            {
              Level: 'error',
              Message: unknownHostError(ingress, host).message,
              // Labels can name the host without creating a route, as with Traefik routers that are not exposed.
              Remedy: part.Problems.some(({ Hosts }) => Hosts !== undefined)
                ? 'a service has labels for it: see below'
                : `give one the labels shoal.http=${host} and shoal.http.port=PORT`,
            },
          ]
    const hosts = host === undefined ? part.Routes.map(({ Host }) => Host) : [host]
    const problems = [...missing, ...part.Problems, ...(await dnsHints(hosts, part.Nodes, systemDnsLookup()))]
    if (format !== undefined) print(context, renderObject({ ...part, Problems: problems }, format))
    else {
      if (ingress.Answers.length > 0) print(context, `${formatProbeTable(ingress.Answers)}\n`)
      print(context, describeProblems(ingress.Answers, problems))
    }
    if (problems.some(({ Level }) => Level === 'error')) context.setExitCode(EXIT_ERRORS_FOUND)
  },
})

const NODES_SHOWN = 3

async function runCheck(context: CliContext, host: string | undefined): Promise<IngressCheckReport> {
  try {
    return await context.api().json('POST', '/shoal/ingress/check', { query: { host }, signal: context.signal })
  } catch (error) {
    if (!isUnknownRoute(error)) throw error
    const ingress = await fetchIngressStatus(context)
    const Message = 'no request was made: this manager runs Shoal 0.1.0'
    return {
      ...ingress,
      Answers: [],
      Problems: [...ingress.Problems, { Level: 'hint', Message, Remedy: 'upgrade it' }],
    }
  }
}

function describeProblems(answers: readonly IngressProbeResult[], problems: readonly IngressProblem[]): string {
  const texts = problems.map(({ Level, Message, Remedy }) => `${Level}: ${Message}\n   Remedy: ${Remedy}`)
  if (problems.some(({ Level }) => Level === 'error')) return texts.join('\n')
  if (answers.length === 0) return [...texts, 'No route was checked.'].join('\n')
  const names = [...new Set(answers.map(answer => new URL(answer.URL).hostname))].join(', ')
  const nodeCount = new Set(answers.map(({ Node }) => Node)).size
  const verdict = problems.length === 0 ? 'Nothing is wrong' : 'No errors'
  return [...texts, `${verdict}: ${names} on ${nodeCount} node(s).`].join('\n')
}

/** A DNS lookup that uses this machine's name servers. */
function systemDnsLookup(): DnsLookup {
  const resolver = new dns.Resolver({ timeout: DNS_TIMEOUT_MS, tries: 1 })
  return async host => {
    const answers = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)])
    const found = answers.flatMap(answer => (answer.status === 'fulfilled' ? answer.value : []))
    const hasFailed = answers.some(
      answer =>
        answer.status === 'rejected' &&
        !['ENOTFOUND', 'ENODATA'].includes((answer.reason as NodeJS.ErrnoException).code ?? ''),
    )
    return found.length === 0 && hasFailed ? undefined : found
  }
}

/** Renders the probe results. Nodes with the same result share a row, which shows the slowest time. */
function formatProbeTable(answers: readonly IngressProbeResult[]): string {
  const rows = new Map<string, { readonly cells: readonly string[]; readonly of: IngressProbeResult[] }>()
  for (const answer of answers) {
    const { URL, Status, Task, Service, Certificate } = answer
    const source = Status === 0 ? '-' : Task === '' ? 'the proxy' : `a task of ${Service}`
    const cells = [URL, statusText(answer), source, certificateText(Certificate)]
    const row = rows.get(cells.join('\n')) ?? { cells, of: [] }
    rows.set(cells.join('\n'), row)
    row.of.push(answer)
  }
  return renderTable(
    ['URL', 'NODES', 'STATUS', 'TIME', 'ANSWERED BY', 'CERTIFICATE'],
    [...rows.values()].map(({ cells: [url = '', status = '', ...others], of }) => {
      const nodes = [...new Set(of.map(({ Node }) => Node))]
      const more = nodes.length > NODES_SHOWN ? ` +${nodes.length - NODES_SHOWN}` : ''
      const time = `${Math.max(...of.map(({ DurationMs }) => DurationMs))}ms`
      return [url, nodes.slice(0, NODES_SHOWN).join(',') + more, status, time, ...others]
    }),
  )
}

function statusText({ Status, IsTimeout, Redirects }: IngressProbeResult): string {
  if (Status === 0) return IsTimeout ? 'timeout' : 'no response'
  if (Redirects === undefined) return String(Status)
  if (Redirects.IsLoop) return `${Status} loop`
  return Redirects.Status === 0 ? `${Status} to ${Redirects.URLs.at(-1) ?? ''}` : `${Status}, then ${Redirects.Status}`
}

function certificateText(certificate: CertificateCheckResult | undefined): string {
  if (certificate === undefined) return '-'
  const { Issuer, NotAfter, IsTrusted } = certificate
  return `${Issuer || 'no issuer'}, until ${NotAfter.slice(0, 10)}${IsTrusted ? '' : ', not publicly trusted'}`
}

/** Resolves a host name to its addresses; undefined if no name server responds. */
type DnsLookup = (host: string) => Promise<readonly string[] | undefined>

const DNS_LOOKUPS_MAX = 100

/** Reports host names that do not resolve to a node. Only hints, because a load balancer may front the nodes. */
export async function dnsHints(
  hosts: readonly string[],
  nodes: readonly IngressNode[],
  lookUp: DnsLookup,
): Promise<readonly IngressProblem[]> {
  const nodeAddresses = nodes.map(({ Addr }) => Addr)
  const names = [...new Set(hosts)].filter(host => !host.startsWith('*')).slice(0, DNS_LOOKUPS_MAX)
  const hints = await Promise.all(
    names.map(async (host): Promise<readonly IngressProblem[]> => {
      const found = await lookUp(host)
      if (found === undefined || found.some(address => nodeAddresses.includes(address))) return []
      const [message, remedy] =
        found.length === 0
          ? [
              'has no address in DNS',
              `add an A or AAAA record with the public address of a node (${nodeAddresses.join(', ')})`,
            ]
          : [
              `leads to ${found.join(', ')}, which is not a node`,
              'right for a load balancer or a router with port forwarding',
            ]
      return [{ Level: 'hint', Message: `${host} ${message}`, Remedy: remedy, Hosts: [host] }]
    }),
  )
  return hints.flat()
}
