const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'] as const
const BINARY_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'] as const
const PREFIXES = ['', 'k', 'm', 'g', 't', 'p']
const GIGA = PREFIXES.indexOf('g')
const SIZE = /^(-?(?:\d+(?:\.\d*)?|\.\d+))\s*([kmgtp]?)i?b?$/i

/**
 * Formats bytes in decimal units with `digits` significant digits: 4_210_000, 3 -> "4.21MB". Docker's clients print
 * three, dockerd four.
 */
export function humanSize(bytes: number, digits: number): string {
  return inUnits(bytes, digits, 1000, UNITS)
}

/** Formats bytes in binary units, as for memory: 8_343_449_600, 4 -> "7.77GiB". */
export function binarySize(bytes: number, digits: number): string {
  return inUnits(bytes, digits, 1024, BINARY_UNITS)
}

/** Formats bytes in the largest binary unit that loses none: 67_108_864 -> "64M", 1_000 -> "1000". */
export function exactSize(bytes: number): string {
  const power = bytes > 0 ? PREFIXES.findLastIndex((_, at) => at <= GIGA && bytes % 1024 ** at === 0) : 0
  return power > 0 ? `${bytes / 1024 ** power}${PREFIXES[power]?.toUpperCase()}` : String(bytes)
}

/** Parses "64M", "1.5 GiB" or "100" to bytes in units of 1024, as `RAMInBytes` of docker/go-units. */
export function parseBinarySize(text: string): number | undefined {
  return wholeBytes(text, 1024)
}

/** Parses "64M", "1.5 GB" or "100" to bytes in units of 1000, as `FromHumanSize` of docker/go-units. */
export function parseDecimalSize(text: string): number | undefined {
  return wholeBytes(text, 1000)
}

/** As `parseBinarySize`, for numbers that need not be bytes: it keeps a sign and a fraction. */
export function parseBinaryQuantity(text: string): number | undefined {
  return quantityOf(text, 1024)
}

function wholeBytes(text: string, step: number): number | undefined {
  const bytes = text.includes('-') ? undefined : quantityOf(text, step)
  return bytes === undefined ? undefined : Math.floor(bytes)
}

function quantityOf(text: string, step: number): number | undefined {
  const [, number, prefix = ''] = SIZE.exec(text.trim()) ?? []
  return number === undefined ? undefined : Number(number) * step ** PREFIXES.indexOf(prefix.toLowerCase())
}

function inUnits(bytes: number, digits: number, step: number, units: readonly string[]): string {
  let value = bytes
  let at = 0
  while (value >= step && at < units.length - 1) {
    value /= step
    at++
  }
  return `${Number(value.toPrecision(digits))}${units[at] ?? ''}`
}
