import type { FoundLine, LogSearchMessage } from '../../features/kept-logs/model.ts'

export const FOUND_MAX = 500
/** How far back a search looks, in seconds. 0 means no limit. */
export const SEARCH_PERIODS = { '1h': 3_600, '24h': 86_400, '7d': 604_800, all: 0 } as const

/** The parameters of a log search, as stored in the view's URL query. */
export interface LogSearch {
  readonly kind: 'service' | 'stack'
  readonly name: string
  readonly text: string
  readonly as: 'text' | 'pattern'
  readonly period: keyof typeof SEARCH_PERIODS
  /** Only lines before this timestamp are returned. */
  readonly until: string
}

export interface SearchResult {
  readonly lines: readonly FoundLine[]
  readonly warnings: readonly string[]
}

export function readSearch(query: URLSearchParams): LogSearch {
  const period = query.get('period') ?? ''
  return {
    kind: query.get('kind') === 'stack' ? 'stack' : 'service',
    name: query.get('name')?.trim() ?? '',
    text: query.get('text') ?? '',
    as: query.get('as') === 'pattern' ? 'pattern' : 'text',
    period: Object.hasOwn(SEARCH_PERIODS, period) ? (period as LogSearch['period']) : 'all',
    until: query.get('until') ?? '',
  }
}

/** The API path of a log search. The nodes match patterns, in linear time, so a shared link cannot hang the page. */
export function searchPath(
  { kind, name, text, as, period, until }: LogSearch,
  nowMs: number,
  tail = FOUND_MAX,
): string {
  const query = new URLSearchParams({ [kind]: name, tail: String(tail) })
  if (text !== '') query.set('grep', as === 'pattern' ? text : text.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&'))
  if (text !== '' && as === 'text') query.set('ignoreCase', '1')
  if (period !== 'all') query.set('since', String(Math.floor(nowMs / 1000) - SEARCH_PERIODS[period]))
  if (until !== '') query.set('until', until)
  return `/shoal/logs?${query.toString()}`
}

/** The task that has written a line: `shop_web.2`, or `agent.tern` in a global service. */
export function sourceOf({ Service, Slot, Node, NodeID }: FoundLine): string {
  return `${Service}.${Slot === NodeID ? Node : Slot}`
}

/** The text of a downloaded log. Lines keep all that the program wrote, and have their time in UTC. */
export function logFileText(lines: readonly FoundLine[]): string {
  return lines.map(line => `${line.Time} ${sourceOf(line)} ${line.Text}\n`).join('')
}

/** Parses the JSON lines of a search response. A mid-stream error becomes a warning; earlier results are kept. */
export function parseSearchResult(body: string): SearchResult {
  const messages = body
    .split('\n')
    .filter(line => line.trim() !== '')
    .map(line => JSON.parse(line) as LogSearchMessage & { readonly error?: string })
  return {
    lines: messages.flatMap(({ Lines = [] }) => Lines),
    warnings: messages.flatMap(({ Warnings = [], error }) => [
      ...Warnings.map(({ Message }) => Message),
      ...(error === undefined ? [] : [error]),
    ]),
  }
}
