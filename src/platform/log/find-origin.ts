/** The fields of a source map that are needed to look up positions. */
export interface SourceMapFile {
  readonly sources: readonly string[]
  readonly mappings: string
}

/** Lines and columns count from 1, as in stack traces. */
export interface Origin {
  readonly source: string
  readonly line: number
  readonly column: number
}

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'
const MORE_DIGITS = 32

/**
 * Maps a position in compiled code to its source position. Scans the mappings without caching them: Node's SourceMap
 * decodes them into 20 MiB of arrays for the daemon's bundle.
 */
export function findOrigin({ sources, mappings }: SourceMapFile, line: number, column: number): Origin | undefined {
  // The sums of a segment's fields so far: compiled column, source, its line, its column, name.
  const sums = new Int32Array(5)
  let found: Int32Array | undefined
  let [atLine, field, value, shift] = [1, 0, 0, 0]
  for (let at = 0; atLine <= line && at <= mappings.length; at++) {
    const letter = mappings[at] ?? ';'
    if (letter === ',' || letter === ';') {
      if (atLine === line && (sums[0] ?? 0) >= column) break
      if (atLine === line && field >= 4) found = sums.slice()
      field = 0
      if (letter === ',') continue
      atLine++
      sums[0] = 0
      continue
    }
    const digit = BASE64.indexOf(letter)
    value += (digit % MORE_DIGITS) << shift
    shift += 5
    if (digit >= MORE_DIGITS) continue
    sums[field] = (sums[field] ?? 0) + (value & 1 ? -(value >>> 1) : value >>> 1)
    field++
    value = shift = 0
  }
  if (found === undefined) return undefined
  const [start = 0, source = 0, sourceLine = 0, sourceColumn = 0] = found
  return { source: sources[source] ?? '', line: sourceLine + 1, column: sourceColumn + column - start }
}
