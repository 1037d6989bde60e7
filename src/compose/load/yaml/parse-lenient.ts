import { LineCounter, isScalar, visit, type Document, type YAMLParseError } from 'yaml'
import { parseDocuments, type ParseGuard } from './parse-documents.ts'

/** The most lines that parseLenient() repairs by indenting them. Each repair parses the file again. */
const REPAIRS_MAX = 100
/** Limit for the total input that all repairs parse again. */
const REPARSED_MAX = { bytes: 4 * 2 ** 20, values: 250_000 }
/** More than the indentation of any surrounding line. */
const INDENT = ' '.repeat(200)

export interface Parsed {
  readonly documents: readonly Document.Parsed[]
  /** Converts an offset to line and column, from 1. */
  readonly placeAt: (offset: number) => { readonly line: number; readonly column: number }
}

/**
 * Parses YAML as Docker does, which allows any indentation inside brackets and quotes. The library requires more, so
 * lines that it refuses are indented and parsed again.
 */
export function parseLenient(text: string, guard: ParseGuard): Parsed {
  const first = parse(text, new Map(), guard)
  let parsed = first
  const lines = text.split('\n')
  const repaired = new Map<number, number>()
  const reparsed = { bytes: 0, values: 0 }
  const counting = { ...guard, value: () => void reparsed.values++, document: () => undefined }
  while (repaired.size < REPAIRS_MAX && reparsed.bytes < REPARSED_MAX.bytes && reparsed.values < REPARSED_MAX.values) {
    const line = lineToIndent(parsed)
    if (line === undefined || repaired.has(line) || lines[line - 1] === undefined) break
    lines[line - 1] = INDENT + (lines[line - 1] ?? '')
    repaired.set(line, INDENT.length)
    reparsed.bytes += text.length
    parsed = parse(lines.join('\n'), repaired, counting)
  }
  return parsed.documents.every(document => document.errors.length === 0) ? parsed : first
}

function parse(text: string, indented: ReadonlyMap<number, number>, guard: ParseGuard): Parsed {
  const lineCounter = new LineCounter()
  return {
    documents: parseDocuments(text, lineCounter, guard),
    placeAt: offset => {
      const { line, col } = lineCounter.linePos(offset)
      return { line: Math.max(1, line), column: Math.max(1, col - (indented.get(line) ?? 0)) }
    },
  }
}

function lineToIndent({ documents, placeAt }: Parsed): number | undefined {
  const fault = documents.find(document => document.errors.length > 0)?.errors[0]
  if (fault === undefined) return undefined
  if (fault.code === 'BAD_INDENT' && fault.message.startsWith('Flow ')) return placeAt(fault.pos[0]).line
  return isOpenQuote(fault) ? placeAt(fault.pos[0]).line + 1 : undefined
}
function isOpenQuote({ code, message }: YAMLParseError): boolean {
  return code === 'MISSING_CHAR' && message.startsWith('Missing closing')
}

/** The offset at which an error starts. For an unclosed quote, the parser reports only where it ends. */
export function startOfFault(document: Document.Parsed, fault: YAMLParseError): number {
  let start = fault.pos[0]
  if (isOpenQuote(fault))
    visit(document, {
      Scalar: (_, node) => {
        if (isScalar(node) && node.range && node.range[0] < fault.pos[0] && node.range[1] >= fault.pos[0])
          start = node.range[0]
      },
    })
  return start
}
