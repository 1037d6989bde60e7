/** `key=value` lines sorted by key, after a prefix. */
export function pairLines(
  prefix: string,
  pairs: Readonly<Record<string, string>> | null | undefined,
): readonly string[] {
  return Object.entries(pairs ?? {})
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([name, value]) => `${prefix}${name}=${value}`)
}

export function section(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [heading, ...lines]
}

/** A labelled line; none if the value is undefined, empty or 0. */
export function line(label: string, value: string | number | undefined): readonly string[] {
  return value === undefined || value === '' || value === 0 ? [] : [`${label}${value}`]
}

export function capitalize(text: string): string {
  return `${text.slice(0, 1).toUpperCase()}${text.slice(1)}`
}
