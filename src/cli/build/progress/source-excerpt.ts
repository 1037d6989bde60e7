/** A Dockerfile and lines in it, in the JSON of BuildKit. */
export interface Source {
  readonly filename?: string
  /** base64 */
  readonly data?: string
}
export type Ranges = readonly {
  readonly start?: { readonly line?: number }
  readonly end?: { readonly line?: number }
}[]

const RULE = '-'.repeat(20)
const LINES_AROUND = 2

/** The marked lines with those around them; nothing for a place that is not known. */
export function sourceExcerpt({ filename = '', data = '' }: Source = {}, ranges: Ranges = []): readonly string[] {
  const lines = Buffer.from(data, 'base64').toString().split(/\r?\n/)
  const first = Math.min(...ranges.map(({ start }) => start?.line ?? 0))
  const last = Math.max(first, ...ranges.map(({ end }) => end?.line ?? 0))
  if (first < 1 || first > lines.length) return []
  const shown = lines
    .map((text, at) => ` ${String(at + 1).padStart(3)} | ${at + 1 >= first && at < last ? '>>>' : '   '} ${text}`)
    .slice(Math.max(0, first - 1 - LINES_AROUND), last + LINES_AROUND)
  return [`${filename}:${first}`, RULE, ...shown, RULE]
}
