import { promises as dns } from 'node:dns'
import { isUnknownRoute } from '../../../client/api-client.ts'
import type { IngressCheck } from '../model/ingress-check-json.ts'
import type { HttpIngress, IngressProblem } from '../model/ingress-json.ts'
import { print, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { INSPECT_FORMAT, renderObject } from '../../../cli/output/format.ts'
import { answerTable } from './answer-table.ts'
import { dnsHints, type LookUp } from './dns-hints.ts'
import { partOf, readIngress, unknownHost } from './read-ingress.ts'

const DNS_TIMEOUT_MS = 2_000
const EXIT_WRONG = 1

export const INGRESS_CHECK = command({
  usage: '[OPTIONS] [HOST]',
  words: [0, 1],
  flags: { format: text(INSPECT_FORMAT, { short: 'f' }) },
  run: async (context, { words: [host], flags: { format } }) => {
    const ingress = await runCheck(context, host)
    const part = host === undefined ? ingress : partOf(ingress, host)
    const missing: readonly IngressProblem[] =
      host === undefined || part.Routes.length > 0
        ? []
        : [
            {
              Level: 'error',
              Message: unknownHost(ingress, host).message,
              // Such as routers that the cluster keeps private.
              Remedy: part.Problems.some(({ Hosts }) => Hosts !== undefined)
                ? 'a service has labels for it: see below'
                : `give one the labels shoal.http=${host} and shoal.http.port=PORT`,
            },
          ]
    const hosts = host === undefined ? part.Routes.map(({ Host }) => Host) : [host]
    const problems = [...missing, ...part.Problems, ...(await dnsHints(hosts, part.Nodes, systemLookUp()))]
    if (format !== undefined) print(context, renderObject({ ...part, Problems: problems }, format))
    else {
      if (ingress.Answers.length > 0) print(context, `${answerTable(ingress.Answers)}\n`)
      print(context, describeProblems(part, problems))
    }
    if (problems.some(({ Level }) => Level === 'error')) context.setExitCode(EXIT_WRONG)
  },
})

async function runCheck(context: CliContext, host: string | undefined): Promise<IngressCheck> {
  try {
    return await context
      .api()
      .json<IngressCheck>('POST', '/shoal/ingress/check', { query: { host }, signal: context.signal })
  } catch (error) {
    if (!isUnknownRoute(error)) throw error
    const ingress = await readIngress(context)
    const Message = 'no request was made: this manager runs Shoal 0.1.0'
    return {
      ...ingress,
      Answers: [],
      Problems: [...ingress.Problems, { Level: 'hint', Message, Remedy: 'upgrade it' }],
    }
  }
}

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
