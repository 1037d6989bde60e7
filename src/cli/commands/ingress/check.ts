import { promises as dns } from 'node:dns'
import type { HttpIngress, IngressProblem } from '../../../api/engine/ingress-json.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { dnsHints, type LookUp } from './dns-hints.ts'
import { partOf, readIngress, unknownHost } from './read-ingress.ts'

const DNS_TIMEOUT_MS = 2_000
const EXIT_WRONG = 1

export const INGRESS_CHECK = command({
  usage: '[HOST]',
  words: [0, 1],
  flags: {},
  run: async (context, { words: [host] }) => {
    const ingress = await readIngress(context)
    const part = host === undefined ? ingress : partOf(ingress, host)
    const missing: readonly IngressProblem[] =
      host === undefined || part.Routes.length > 0
        ? []
        : [
            {
              Level: 'error',
              Message: unknownHost(ingress, host).message,
              Remedy: `give one the labels shoal.http=${host} and shoal.http.port=PORT`,
            },
          ]
    const hosts = host === undefined ? part.Routes.map(({ Host }) => Host) : [host]
    const problems = [...missing, ...part.Problems, ...(await dnsHints(hosts, part.Nodes, systemLookUp()))]
    print(context, describeProblems(part, problems))
    if (problems.some(({ Level }) => Level === 'error')) context.setExitCode(EXIT_WRONG)
  },
})

function describeProblems({ Routes, Nodes }: HttpIngress, problems: readonly IngressProblem[]): string {
  const texts = problems.map(({ Level, Message, Remedy }) => `${Level}: ${Message}\n   Remedy: ${Remedy}`)
  if (problems.some(({ Level }) => Level === 'error')) return texts.join('\n')
  const names = new Set(Routes.map(({ Host }) => Host))
  const serving = Nodes.filter(({ State }) => State === 'ready')
  return [...texts, `Nothing is wrong: ${[...names].join(', ') || 'no name'} on ${serving.length} node(s).`].join('\n')
}

/** Asks the name servers of this machine. */
function systemLookUp(): LookUp {
  const resolver = new dns.Resolver({ timeout: DNS_TIMEOUT_MS, tries: 1 })
  return async host => {
    const answers = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)])
    const found = answers.flatMap(answer => (answer.status === 'fulfilled' ? answer.value : []))
    const isSilent = answers.some(
      answer =>
        answer.status === 'rejected' &&
        !['ENOTFOUND', 'ENODATA'].includes((answer.reason as NodeJS.ErrnoException).code ?? ''),
    )
    return found.length === 0 && isSilent ? undefined : found
  }
}
