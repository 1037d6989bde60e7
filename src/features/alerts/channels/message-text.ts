/** Renders a message as plain text. Each provider does its own escaping and sets its own size limit. */
import type { AlertMessage } from '../../../api/generated/alerts.ts'
import { humanDuration } from '../../../base/duration.ts'
import { printableLine } from '../../../base/text/printable.ts'
import type { Notification } from '../model.ts'

const TITLE_LENGTH_MAX = 220
const DIGEST_LINES_MAX = 50
/** Lengths to which cause and remedy are truncated, tried in turn until the message fits. */
const DETAIL_TRUNCATION_LENGTHS = [1_000, 400, 150]

export interface MessageText {
  /** A single-line summary. */
  readonly title: string
  readonly body: string
}

/** Renders the most detailed text of a message that `fits` accepts. */
export function composeText(message: AlertMessage, fits: (text: MessageText) => boolean = () => true): MessageText {
  const title = truncate(titleOf(message), TITLE_LENGTH_MAX)
  const footer = footerOf(message)
  for (const lines of bodiesLongestFirst(message)) {
    const text = { title, body: [...lines, ...footer].join('\n') }
    if (fits(text)) return text
  }
  return { title, body: footer.join('\n') }
}

/** Strips a message down to its titles, for a channel that rejected it. Undefined if there is nothing to strip. */
export function withTitlesOnly(message: AlertMessage): AlertMessage | undefined {
  if (message.news.every(({ trouble }) => !trouble?.cause)) return undefined
  const brief = { cause: 'The channel has refused the details.', remedy: 'Run: shoal status' }
  const news = message.news.map(notification =>
    notification.trouble?.cause
      ? { ...notification, trouble: { ...notification.trouble, ...brief }, logLines: [] }
      : notification,
  )
  return { ...message, news }
}

export function levelOf({ news }: AlertMessage): 'test' | 'resolved' | 'warning' | 'critical' {
  const firing = news.filter(({ change }) => change !== 'resolved')
  if (firing.length === 0) return news.length === 0 ? 'test' : 'resolved'
  return firing.some(({ trouble }) => trouble?.severity === 'critical') ? 'critical' : 'warning'
}

function titleOf({ news }: AlertMessage): string {
  const [first] = news
  if (first === undefined) return 'Test of this channel'
  if (news.length === 1) return notificationHeadline(first)
  const resolved = news.filter(({ change }) => change === 'resolved').length
  const firing = news.length - resolved
  if (firing === 0) return `Resolved: ${resolved} troubles`
  return `${firing} ${firing === 1 ? 'trouble' : 'troubles'}${resolved === 0 ? '' : `, and ${resolved} resolved`}`
}

function notificationHeadline({ change, trouble }: Notification): string {
  return { firing: '', worse: 'Worse: ', resolved: 'Resolved: ' }[change] + (trouble?.title ?? '')
}

/** Yields candidate message bodies, from the longest to the shortest. */
function* bodiesLongestFirst({ news }: AlertMessage): Iterable<readonly string[]> {
  const [first] = news
  if (first === undefined)
    yield ['Shoal can reach you here. It writes when something needs a person, and when that is over.']
  else if (news.length === 1) yield* singleAlertBodyCandidates(first)
  else yield* digestBodyCandidates(news)
}

function* singleAlertBodyCandidates(news: Notification): Iterable<readonly string[]> {
  for (let skipped = 0; skipped < news.logLines.length; skipped++)
    yield [
      ...causeAndRemedyLines(news, Infinity),
      describeAlertTiming(news),
      'Last log lines:',
      ...news.logLines.slice(skipped).map(line => `| ${printableLine(line)}`),
    ]
  for (const length of DETAIL_TRUNCATION_LENGTHS)
    yield [...causeAndRemedyLines(news, length), describeAlertTiming(news)]
}

/** Yields candidate bodies for a digest. Only a few, because escaping and measuring each blocks the leader. */
function* digestBodyCandidates(news: readonly Notification[]): Iterable<readonly string[]> {
  const entries = news.slice(0, DIGEST_LINES_MAX).map(notification => ({
    title: `• ${truncate(notificationHeadline(notification), TITLE_LENGTH_MAX)}`,
    rest: causeAndRemedyLines(notification, 400).map(line => `   ${line}`),
  }))
  const lines = (shown: number, detailed: number): readonly string[] => [
    ...entries.slice(0, shown).flatMap(({ title, rest }, at) => [title, ...(at < detailed ? rest : [])]),
    ...(shown < news.length ? [`… and ${news.length - shown} more.`] : []),
    'What is open, with cause and remedy: shoal status',
  ]
  for (const detailed of [10, 6, 4, 2, 1]) yield lines(entries.length, detailed)
  for (let shown = entries.length; shown > 0; shown = Math.floor(shown * 0.7)) yield lines(shown, 0)
}

function causeAndRemedyLines({ trouble }: Notification, length: number): readonly string[] {
  const { cause = '', remedy = '' } = trouble ?? {}
  return [...(cause ? [truncate(cause, length)] : []), ...(remedy ? [`Remedy: ${truncate(remedy, length)}`] : [])]
}

function describeAlertTiming({ change, trouble, endedMs, isFlapping }: Notification): string {
  const sinceMs = trouble?.sinceMs ?? 0
  if (change === 'resolved')
    return `It began at ${formatUtcTime(sinceMs)}, and lasted ${humanDuration(endedMs - sinceMs).toLowerCase()}.`
  const since = `${trouble?.isEvent === true ? 'At' : 'Since'} ${formatUtcTime(sinceMs)}.`
  return isFlapping ? `${since} It comes and goes: the next message comes when it has stayed away.` : since
}

function footerOf({ id, atMs, origin, dropped }: AlertMessage): readonly string[] {
  return [
    ...(dropped > 0 ? [`Older messages that were dropped while this channel failed: ${dropped}.`] : []),
    `Shoal on ${truncate(origin, 64)}, ${formatUtcTime(atMs)}, message ${id.slice(0, 8)}`,
  ]
}

function formatUtcTime(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`
}

/** Truncates text to one line of this length. Drops lone surrogates, which some providers reject. */
function truncate(text: string, length: number): string {
  const line = printableLine(text)
  return (line.length > length ? `${line.slice(0, length - 1)}…` : line).replace(/\p{Cs}/gu, '')
}
