import type { DockerfileNode } from './parse-dockerfile.ts'

/** A place in a Dockerfile, in the JSON of BuildKit's clients: a range for each line. */
export interface SourceLocation {
  /** Always 0, as there is only one source, and so omitted from the JSON. */
  readonly sourceIndex?: number
  readonly ranges: readonly SourceRange[]
}

export interface SourceRange {
  readonly start: { readonly line: number }
  readonly end: { readonly line: number }
}

/**
 * An instruction with more lines than this gets a single range, since every finding and argument repeats its location.
 */
const RANGES_MAX = 100

export function locationOf({ line, endLine }: Pick<DockerfileNode, 'line' | 'endLine'>): SourceLocation {
  if (endLine - line >= RANGES_MAX) return { ranges: [{ start: { line }, end: { line: endLine } }] }
  return {
    ranges: Array.from({ length: Math.max(endLine - line, 0) + 1 }, (_none, at) => ({
      start: { line: line + at },
      end: { line: line + at },
    })),
  }
}
