import { ShoalError } from '../../../base/errors.ts'
import { valueOfJson } from '../../../base/go-template/value.ts'
import { jsonLines } from '../../../base/text/json-lines.ts'
import { printable, printableLine } from '../../../base/text/printable.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, texts, toggle, type Flag } from '../../../cli/command/flag.ts'
import { momentQuery } from '../../../cli/command/moment.ts'
import { Format, INSPECT_FORMAT_HELP } from '../../../cli/output/format.ts'
import { writeOutput } from '../../../cli/output/write-output.ts'
import { isUnknownRoute } from '../../../client/api-client.ts'
import { isStatusPattern, LOG_TAIL_MAX, routesOfHost, type AccessLogEntry, type AccessLogMessage } from '../model.ts'
import { fetchIngressStatus } from './read-ingress.ts'

const TAIL_DEFAULT = '100'
const EXIT_INCOMPLETE = 1

const STATUS_FLAG: Flag<readonly string[]> = {
  ...texts('Only responses with these statuses, such as 404,5xx; 0 for requests without a response'),
  rule: 'a status such as 404 or 5xx',
  read: (given, before) => {
    const patterns = given.toLowerCase().split(',')
    return patterns.every(isStatusPattern) ? [...before, ...patterns] : undefined
  },
}
const TAIL_FLAG: Flag<string | undefined> = {
  ...text(`Number of last requests to show, or all (default ${TAIL_DEFAULT}; with --since, all)`, { short: 'n' }),
  rule: `all, or a number up to ${LOG_TAIL_MAX}`,
  read: given => (given === 'all' || (/^\d+$/.test(given) && Number(given) <= LOG_TAIL_MAX) ? given : undefined),
}

export const INGRESS_LOGS = command({
  usage: '[OPTIONS] [HOST|SERVICE]',
  examples: ['shoal ingress logs -f app.example.com', 'shoal ingress logs --since 10m --status 5xx'],
  words: [0, 1],
  flags: {
    follow: toggle('Follow the log output', { short: 'f' }),
    format: text(INSPECT_FORMAT_HELP),
    node: texts('Only requests that these nodes received'),
    since: text('Show requests since a time, such as 2026-01-31T15:04:05, or 42m for 42 minutes ago'),
    status: STATUS_FLAG,
    tail: TAIL_FLAG,
    until: text('Show requests before a time, written as for --since'),
  },
  run: async (context, { words: [target], flags: { follow, format, node, status, ...flags } }) => {
    const [since, until] = (['since', 'until'] as const).map(name =>
      momentQuery(name, flags[name], context.clock.nowMs()),
    )
    const tail = flags.tail ?? (since === undefined ? TAIL_DEFAULT : 'all')
    const lineOf = entryFormatter(format)
    await warnOfUnknownTarget(context, target)
    const query = { target, follow, node, status, since, until, tail }
    const stream = await context
      .api()
      .stream('GET', '/shoal/ingress/logs', { query, signal: context.signal })
      .catch((error: unknown) => {
        if (!isUnknownRoute(error)) throw error
        throw new ShoalError('not-implemented', 'not-supported', 'this manager runs Shoal 0.1.0: upgrade it')
      })
    for await (const { Entries = [], Warning } of jsonLines<AccessLogMessage>(stream)) {
      if (Warning !== undefined) printError(context, `warning: ${Warning.Message}`)
      if (Warning?.UnreadNode !== undefined && !follow) context.setExitCode(EXIT_INCOMPLETE)
      await writeOutput(context.stdout, Entries.map(entry => `${printable(lineOf(entry))}\n`).join(''))
    }
  },
})

/** Warns if no route matches the target. Not an error: the log also covers removed services and unknown hosts. */
async function warnOfUnknownTarget(context: CliContext, target: string | undefined): Promise<void> {
  const { Routes } = await fetchIngressStatus(context)
  if (target === undefined || Routes.some(({ Service }) => Service === target)) return
  if (routesOfHost(Routes, target).length === 0)
    printError(context, `warning: no route has the host name or the service ${target}`)
}

function entryFormatter(format: string | undefined): (entry: AccessLogEntry) => string {
  if (format === undefined) return formatLogLine
  if (format === 'json') return entry => JSON.stringify(entry)
  const template = new Format(format)
  return entry => template.render(valueOfJson(entry))
}

/** Formats a log entry. The first nine fields are never empty and have no spaces, so a client cannot forge fields. */
export function formatLogLine(entry: AccessLogEntry): string {
  const { Time, Node, Client, Method, Host, Path, Status, Bytes, DurationMs, Service, Task, Reason, Retries } = entry
  const fields = [Time, Node, Client, Method, Host + Path, Status, `${Bytes}B`, `${DurationMs}ms`, Task || Service]
  const notes = [Reason, Retries === 0 ? '' : `${Retries} ${Retries === 1 ? 'retry' : 'retries'}`].filter(Boolean)
  const words = fields.map(field => String(field).replace(/\s/g, encodeURIComponent) || '-')
  return printableLine(`${words.join(' ')}${notes.length === 0 ? '' : ` (${notes.join(', ')})`}`)
}
