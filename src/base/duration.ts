const UNITS_NS: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  '\u00b5s': 1e3, // The micro sign.
  '\u03bcs': 1e3, // The Greek letter.
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
  d: 86_400e9,
}
const PART = /(\d+(?:\.\d*)?|\.\d+)([nu\u00b5\u03bcm]s|[smhd])/gy

/** Parses "1h30m", "1.5h" or "-500ms" to nanoseconds, as Go's `time.ParseDuration`. Undefined for anything else. */
export function parseDurationNs(text: string): number | undefined {
  return text.includes('d') ? undefined : parseDurationWithDaysNs(text)
}

/** As `parseDurationNs`, with the unit "d" for 24 hours, which Go lacks. */
export function parseDurationWithDaysNs(text: string): number | undefined {
  const body = text.replace(/^[+-]/, '')
  if (body === '0') return 0
  let [sum, length] = [0, 0]
  for (const [part, number, unit = ''] of body.matchAll(PART)) {
    sum += Number(number) * (UNITS_NS[unit] ?? 0)
    length += part.length
  }
  if (length === 0 || length < body.length) return undefined
  return text.startsWith('-') ? 0 - Math.round(sum) : Math.round(sum)
}
