/** A Dockerfile, as BuildKit's JSON represents it. */
export interface Source {
  readonly filename?: string
  /** The file's content, in base64. */
  readonly data?: string
}
export type Ranges = readonly {
  readonly start?: { readonly line?: number }
  readonly end?: { readonly line?: number }
}[]

const RULE = '-'.repeat(20)
const LINES_AROUND = 2

/** Formats the lines of `ranges`, marked and with context. Empty if the location is unknown. */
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
