import { versionNeeded } from '../../../api/swarm/capability.ts'
import { ShoalError } from '../../../base/errors.ts'
import { jsonLines } from '../../../base/text/json-lines.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { momentQuery } from '../../../cli/command/moment.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { shortId } from '../../../cli/output/human.ts'
import type { ServiceLogOptions } from '../../../cli/output/service-log.ts'
import { writeOutput } from '../../../cli/output/write-output.ts'
import { isUnknownRoute } from '../../../client/api-client.ts'
import { captureText } from '../../../client/error-text.ts'
import { SEARCH_TAIL_MAX, type FoundLine, type LogSearchMessage } from '../model.ts'

const EXIT_INCOMPLETE = 1

export const SEARCH_FLAGS = {
  grep: text("Only lines that match a regular expression in Go's syntax, also of removed tasks"),
  'ignore-case': toggle('With --grep, ignore case', { short: 'i' }),
  since: text('Show logs since a time, such as 2026-01-31T15:04:05, or 42m for 42 minutes ago'),
  until: text('Show logs before a time, written as for --since'),
}

export interface SearchOptions extends ServiceLogOptions {
  readonly grep: string | undefined
  readonly 'ignore-case': boolean
  readonly until: string | undefined
}

export interface LogTarget {
  /** The query parameter of GET /shoal/logs that selects the service, task or stack. */
  readonly query: { readonly service: string } | { readonly task: string } | { readonly stack: string }
  /**
   * Prints the logs of existing tasks through Docker's logs API; or the not-found error if the target does not exist.
   */
  readonly stream: (() => Promise<void>) | ShoalError
}

/**
 * Prints logs, either from a search on the nodes, which includes removed tasks, or from Docker's logs API. Docker's API
 * is used when no search is needed, and for flags that only it supports, such as --follow.
 */
export async function printLogs(context: CliContext, target: LogTarget, options: SearchOptions): Promise<void> {
  const { query, stream } = target
  const copy = async (): Promise<void> => (stream instanceof ShoalError ? Promise.reject(stream) : stream())
  const mustSearch = needsSearch(options)
  const isGone = stream instanceof ShoalError
  // Docker's --tail applies to each task, whereas a search's applies to the whole result.
  const wantsRemoved = isGone || (!!options.since && !(Number(options.tail || NaN) >= 0))
  const streamFlag = streamOnlyFlag(options)
  if (isGone && streamFlag !== undefined) throw await withKeptLogHint(context, query, stream, streamFlag)
  if (!mustSearch && (streamFlag !== undefined || !wantsRemoved)) return copy()
  const messages = await openSearch(context, query, options).catch((error: unknown) => {
    if (!isUnknownRoute(error)) throw isGone ? withUnsearchedNodes(stream, error) : error
    if (!mustSearch) return undefined
    const message = `--grep and --until need a manager with ${versionNeeded('log-search')}`
    throw new ShoalError('not-implemented', 'not-supported', message)
  })
  if (messages === undefined) return copy()
  let isFirst = true
  for await (const { Lines = [], Warnings = [] } of messages) {
    if (isFirst && !mustSearch && !isGone && Warnings.some(({ Reason }) => Reason === 'too-old')) {
      printError(context, 'warning: some nodes are too old for a search, so the logs of removed tasks are left out')
      break
    }
    isFirst = false
    for (const { Message, Reason } of Warnings) {
      printError(context, `warning: ${Message}`)
      // Docker's --since does not fail for a node that has long been down.
      if (Reason !== 'unreadable' && (mustSearch || Reason !== 'down')) context.setExitCode(EXIT_INCOMPLETE)
    }
    await printLines(context, Lines, options)
  }
  if (isFirst) await copy()
}

/** Builds Docker's not-found error, which scripts match, and appends the nodes that could not be searched. */
function withUnsearchedNodes({ kind, code, message }: ShoalError, error: unknown): unknown {
  if (!(error instanceof ShoalError) || error.kind !== 'not-found') return error
  return new ShoalError(kind, code, message + (captureText(error, 'unsearchedNodes')[0] ?? ''))
}

async function withKeptLogHint(
  context: CliContext,
  target: LogTarget['query'],
  missing: ShoalError,
  flag: string,
): Promise<ShoalError> {
  const probe = context.api().stream('GET', '/shoal/logs', { query: { ...target, tail: 0 }, signal: context.signal })
  const kept = await probe.catch(() => undefined)
  if (kept === undefined) return missing
  kept.destroy()
  return new ShoalError(missing.kind, missing.code, `${missing.message}; its kept logs are shown without ${flag}`)
}

/** @throws ShoalError `bad-usage` */
function needsSearch(options: SearchOptions): boolean {
  if (options['ignore-case'] && options.grep === undefined) throw badUsage('--ignore-case needs --grep')
  const flag = options.grep === undefined ? (options.until ? '--until' : undefined) : '--grep'
  const other = streamOnlyFlag(options)
  if (flag !== undefined && other !== undefined) throw badUsage(`${flag} cannot be combined with ${other}`)
  return flag !== undefined
}

function streamOnlyFlag({ follow, details, tail }: SearchOptions): string | undefined {
  if (follow === true) return '--follow'
  if (details === true) return '--details'
  return Number(tail) > SEARCH_TAIL_MAX ? `a --tail above ${SEARCH_TAIL_MAX}` : undefined
}

async function openSearch(
  context: CliContext,
  target: LogTarget['query'],
  { grep, tail, ...options }: SearchOptions,
): Promise<AsyncIterable<LogSearchMessage>> {
  const [since, until] = (['since', 'until'] as const).map(name =>
    momentQuery(name, options[name], context.clock.nowMs()),
  )
  const query = { ...target, grep, ignoreCase: options['ignore-case'], since, until, tail }
  return jsonLines(await context.api().stream('GET', '/shoal/logs', { query, signal: context.signal }))
}

/** Prints lines, batching consecutive lines of the same stream into one write. */
async function printLines(context: CliContext, lines: readonly FoundLine[], options: SearchOptions): Promise<void> {
  let run = ''
  for (const [at, line] of lines.entries()) {
    run += `${options.timestamps === true ? `${line.Time} ` : ''}${linePrefix(line, options)}${line.Text}\n`
    if (lines[at + 1]?.Stream === line.Stream) continue
    await writeOutput(line.Stream === 'stderr' ? context.stderr : context.stdout, run)
    run = ''
  }
}

function linePrefix({ Service, ServiceID, Slot, TaskID, Node, NodeID }: FoundLine, options: SearchOptions): string {
  if (options.raw === true) return ''
  const [service, node] = options['no-resolve'] === true ? [ServiceID, NodeID] : [Service, Node]
  const task = options['no-task-ids'] === true ? '' : `.${options['no-trunc'] === true ? TaskID : shortId(TaskID)}`
  return `${service}.${Slot}${task}@${node}    | `
}
