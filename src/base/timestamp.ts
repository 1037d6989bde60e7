const TIMESTAMP = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d)(?::(\d\d)(?::(\d\d)(\.\d+)?)?)?)?(Z|[+-]\d\d:\d\d)?$/i

/**
 * Parses a time as Docker takes it from people: RFC 3339, cut off after any part from the day on. Without a zone it is
 * local time. `Date.parse` alone would find a date in "foo 2030", and take February 30.
 * @returns milliseconds since the epoch; undefined for anything else
 */
export function parseTimestampMs(text: string): number | undefined {
  const [, day, hour = '00', minute = '00', second = '00', fraction = '', zone = ''] = TIMESTAMP.exec(text) ?? []
  if (day === undefined) return undefined
  const atMs = Date.parse(`${day}T${hour}:${minute}:${second}${fraction}${zone.toUpperCase()}`)
  return Number.isNaN(atMs) || !new Date(day).toISOString().startsWith(day) ? undefined : atMs
}
