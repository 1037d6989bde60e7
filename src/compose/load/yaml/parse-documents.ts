import { Composer, CST, Lexer, Parser, type Document, type LineCounter } from 'yaml'

/** Called as the parser finds values, documents and nesting, so that it can throw before memory runs out. */
export interface ParseGuard {
  value(): void
  document(): void
  /** @param levels open lists and mappings */
  nest(levels: number): void
}

const INDICATORS = new Set(['comma', 'seq-item-ind', 'map-value-ind', 'explicit-key-ind'])
const BLANKS = new Set([null, 'space', 'newline', 'comment'])
/** The parser's stack also has the document and the current scalar. */
const OTHER_FRAMES = 2

/**
 * An incremental version of the yaml library's parseAllDocuments(), so that `guard` can stop it early. The library uses
 * a kilobyte per value, and its recursion over deep nesting can abort the process.
 */
export function parseDocuments(text: string, lines: LineCounter, guard: ParseGuard): readonly Document.Parsed[] {
  const composer = new Composer({ schema: 'failsafe', uniqueKeys: false })
  return [...composer.compose(tokensOf(text, lines, guard))]
}

function* tokensOf(text: string, lines: LineCounter, guard: ParseGuard): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine)
  lines.addNewLine(0)
  let isScalarText = false
  let [indicators, nodes, values] = [0, 0, 0]
  for (const lexeme of new Lexer().lex(text)) {
    const type: ReturnType<typeof CST.tokenType> = isScalarText ? null : CST.tokenType(lexeme)
    isScalarText = type === 'scalar'
    if (INDICATORS.has(type ?? '')) indicators++
    else if (!BLANKS.has(type)) nodes++
    // Estimate the number of values from indicators such as "," and ":". Nodes count too: without indicators between
    // them they become parse errors, which cost as much as values.
    for (; values < Math.max(indicators, nodes / 2); values++) guard.value()
    for (const token of parser.next(lexeme)) {
      if (token.type === 'document') guard.document()
      yield token
    }
    guard.nest(parser.stack.length - OTHER_FRAMES)
  }
  for (const token of parser.end()) {
    if (token.type === 'document') guard.document()
    yield token
  }
}
