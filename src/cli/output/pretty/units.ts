const BINARY = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']

/** Bytes in docker's format, which scripts match: `7.451GiB`. */
export function binarySize(bytes: number): string {
  const power = bytes < 1 ? 0 : Math.min(BINARY.length - 1, Math.floor(Math.log2(bytes) / 10))
  return `${Number((bytes / 1024 ** power).toPrecision(4))}${BINARY[power] ?? ''}`
}

/** `key=value` lines sorted by key, after a prefix. */
export function pairLines(
  before: string,
  pairs: Readonly<Record<string, string>> | null | undefined,
): readonly string[] {
  return Object.entries(pairs ?? {})
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([name, value]) => `${before}${name}=${value}`)
}

/** A heading with its lines, if there are any. */
export function section(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [heading, ...lines]
}

/** A line with a label; none for an unknown value. */
export function line(label: string, value: string | number | undefined): readonly string[] {
  return value === undefined || value === '' || value === 0 ? [] : [`${label}${value}`]
}

export function capital(text: string): string {
  return `${text.slice(0, 1).toUpperCase()}${text.slice(1)}`
}
