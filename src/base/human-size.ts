const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'] as const
const BINARY_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'] as const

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

/** "64M", "1.5g", "100" -> bytes (binary units, as Docker reads them). Undefined for anything else. */
export function parseBytes(text: string): number | undefined {
  const match = /^(\d+(?:\.\d+)?)\s*([kmgtp]?)i?b?$/i.exec(text.trim())
  if (match?.[1] === undefined) return undefined
  const power = ['', 'k', 'm', 'g', 't', 'p'].indexOf((match[2] ?? '').toLowerCase())
  return Math.floor(Number(match[1]) * 1024 ** power)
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
