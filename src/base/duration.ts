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

/** Prints nanoseconds as Go's `Duration.String`: "1h0m0s", "1m30s", "1.5s", "20ms". */
export function goDuration(ns: number): string {
  if (ns < 0) return `-${goDuration(-ns)}`
  if (ns === 0) return '0s'
  if (ns < 1e3) return `${ns}ns`
  if (ns < 1e6) return `${ns / 1e3}µs`
  if (ns < 1e9) return `${ns / 1e6}ms`
  const hours = Math.floor(ns / 3600e9)
  const minutes = Math.floor((ns % 3600e9) / 60e9)
  // Without toFixed(), a few nanoseconds would get an exponent.
  const seconds = `${((ns % 60e9) / 1e9).toFixed(9).replace(/\.?0+$/, '')}s`
  return hours > 0 ? `${hours}h${minutes}m${seconds}` : minutes > 0 ? `${minutes}m${seconds}` : seconds
}

/** Prints an age as `HumanDuration` of docker/go-units: "5 minutes", "About an hour". */
export function humanDuration(durationMs: number): string {
  const seconds = Math.max(0, Math.floor(durationMs / 1000))
  if (seconds < 1) return 'Less than a second'
  if (seconds === 1) return '1 second'
  if (seconds < 60) return `${seconds} seconds`
  const minutes = Math.floor(seconds / 60)
  if (minutes === 1) return 'About a minute'
  if (minutes < 60) return `${minutes} minutes`
  const hours = Math.round(seconds / 3600)
  if (hours === 1) return 'About an hour'
  if (hours < 48) return `${hours} hours`
  if (hours < 24 * 14) return `${Math.floor(hours / 24)} days`
  if (hours < 24 * 60) return `${Math.floor(hours / 24 / 7)} weeks`
  if (hours < 24 * 365 * 2) return `${Math.floor(hours / 24 / 30)} months`
  return `${Math.floor(seconds / 86_400 / 365)} years`
}
