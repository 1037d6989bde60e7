const TIMESTAMP = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d)(?::(\d\d)(?::(\d\d)(\.\d+)?)?)?)?(Z|[+-]\d\d:\d\d)?$/i

/**
 * Parses a user-supplied time as Docker does: RFC 3339, optionally truncated after the day or any later part. Without a
 * zone it is local time. `Date.parse` alone would accept "foo 2030" and February 30.
 * @returns milliseconds since the epoch; undefined for anything else
 */
export function parseTimestampMs(text: string): number | undefined {
  const [, day, hour = '00', minute = '00', second = '00', fraction = '', zone = ''] = TIMESTAMP.exec(text) ?? []
  if (day === undefined) return undefined
  const atMs = Date.parse(`${day}T${hour}:${minute}:${second}${fraction}${zone.toUpperCase()}`)
  return Number.isNaN(atMs) || !new Date(day).toISOString().startsWith(day) ? undefined : atMs
}
