import { hasCode } from '../../src/base/errors.ts'
import { Budget } from './budget.ts'
import { ShellLexer, type LexerMode } from './shell-lexer.ts'

/** A here-document: <<EOF … EOF. */
export interface Heredoc {
  readonly name: string
  /** The text, with leading tabs stripped if the marker is "<<-". */
  readonly content: string
  /** The text as written, including leading tabs. */
  readonly raw: string
  /** Whether variables are expanded: false when the delimiter is quoted. */
  readonly expand: boolean
}

/** The `<<EOF` that introduces a here-document. */
export interface HeredocMarker extends Pick<Heredoc, 'name' | 'expand'> {
  readonly stripsTabs: boolean
}

/** Reads a text that is nothing but a marker, such as `<<EOF`, `<<-"EOF"` or `3<< EOF`. */
export function heredocMarker(text: string): HeredocMarker | undefined {
  const [start, dash] = /^\d*<<(-?)/.exec(text) ?? []
  if (start === undefined || text.includes('<', start.length)) return undefined
  const { words: [name, other] = [], isQuoted = false } = lex(text.slice(start.length), {}) ?? {}
  return name === undefined || other !== undefined ? undefined : { name, expand: !isQuoted, stripsTabs: dash === '-' }
}

/** The markers among the words of a line. One within quotes is plain text. */
export function heredocMarkers(line: string): readonly HeredocMarker[] {
  if (!line.includes('<<')) return []
  return (lex(line, { keepsQuoting: true })?.words ?? []).flatMap(word => heredocMarker(word) ?? [])
}

export function heredocOf({ name, expand, stripsTabs }: HeredocMarker, raw: string): Heredoc {
  return { name, content: stripsTabs ? raw.replace(/(^|\n)\t+/g, '$1') : raw, raw, expand }
}

/** Splits text into shell words. Undefined for syntax that only a real shell understands. */
function lex(text: string, mode: Partial<LexerMode>): ReturnType<ShellLexer['read']> | undefined {
  try {
    return new ShellLexer(text, undefined, { escape: '\\', splits: true, ...mode }, new Budget()).read()
  } catch (error) {
    if (hasCode(error, 'bad-substitution')) return undefined
    throw error
  }
}
