import type { LogLine } from '../../api/dashboard/live.ts'

export const LOG_LINES_MAX = 5_000
export type Level = 'info' | 'warning' | 'error'

/** Guesses a line's level from keywords. The stream is no guide: programs write all kinds of lines to stderr. */
export function levelOf(text: string): Level {
  if (/\b(?:error|err|fatal|panic|crit(?:ical)?|exception)\b/i.test(text)) return 'error'
  return /\bwarn(?:ing)?\b/i.test(text) ? 'warning' : 'info'
}

/** Adds lines without their colour codes, sorts by timestamp, and keeps the newest LOG_LINES_MAX. */
export function mergeLines(present: readonly LogLine[], added: readonly LogLine[]): readonly LogLine[] {
  const clean = added.map(([atMs, task, stream, text]): LogLine => [atMs, task, stream, withoutEscapes(text)])
  return [...present, ...clean].sort(([one], [other]) => one - other).slice(-LOG_LINES_MAX)
}

export function withoutEscapes(text: string): string {
  return text.replace(/\p{Cc}\[[\d;]*[A-Za-z]/gu, '').trimEnd()
}

/**
 * Builds a case-insensitive line filter: a line must contain every word or quoted phrase of the query, except those
 * prefixed with `-`, which it must not contain. Regular expressions are not supported, because a shared link could use
 * one to hang the page.
 */
export function lineFilter(query: string, minLevel: Level): (text: string) => boolean {
  const words = [...query.toLowerCase().matchAll(/(-?)(?:"([^"]+)"|(\S+))/g)]
  return text => {
    const lower = text.toLowerCase()
    if (!words.every(([, minus, quoted, word = '']) => lower.includes(quoted ?? word) === (minus === ''))) return false
    return minLevel === 'info' || [minLevel, 'error'].includes(levelOf(text))
  }
}
