/** Short names of time zones depend on the locale: `CET` is in en-GB, `PST` in en-US. */
const LOCALES = ['en-US', 'en-GB', 'en-AU', 'en-CA', 'en-IN', 'en-ZA', 'en-NZ']

/** Seconds since 1970 as Go prints a time: `2026-03-01 18:30:00 +0100 CET`. */
export function timeText(seconds: number): string {
  const date = new Date(seconds * 1000)
  const offset = offsetOf(date).replace(':', '')
  return `${localParts(date).join(' ')} ${offset} ${zoneOf(date) ?? offset.replace(/00$/, '')}`
}

/** Formats an API timestamp as Go does: `2026-03-01 17:30:00.123456789 +0000 UTC`. Empty if it is undefined. */
export function apiTimeText(time: string | undefined): string {
  const [, day, clock, fraction = ''] = /^(\S+)T([\d:]+)(\.\d+)?Z$/.exec(time ?? '') ?? []
  return day === undefined ? (time ?? '') : `${day} ${clock ?? ''}${fraction.replace(/\.?0+$/, '')} +0000 UTC`
}

/** Formats local time as `2026-03-01T18:30:00+01:00`, with `Z` for UTC. @param nanoseconds nine fractional digits */
export function isoTime(seconds: number, nanoseconds?: string): string {
  const date = new Date(seconds * 1000)
  const offset = offsetOf(date)
  const fraction = nanoseconds === undefined ? '' : `.${nanoseconds}`
  return `${localParts(date).join('T')}${fraction}${offset === '+00:00' ? 'Z' : offset}`
}

function localParts(date: Date): readonly [day: string, clock: string] {
  const two = (number: number): string => String(number).padStart(2, '0')
  return [
    `${String(date.getFullYear()).padStart(4, '0')}-${two(date.getMonth() + 1)}-${two(date.getDate())}`,
    [date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(':'),
  ]
}

function offsetOf(date: Date): string {
  const minutes = -date.getTimezoneOffset()
  const two = (number: number): string => String(Math.floor(number)).padStart(2, '0')
  return `${minutes < 0 ? '-' : '+'}${two(Math.abs(minutes) / 60)}:${two(Math.abs(minutes) % 60)}`
}

function zoneOf(date: Date): string | undefined {
  if (date.getTimezoneOffset() === 0 && Intl.DateTimeFormat().resolvedOptions().timeZone === 'UTC') return 'UTC'
  for (const locale of LOCALES) {
    const parts = new Intl.DateTimeFormat(locale, { timeZoneName: 'short' }).formatToParts(date)
    const name = parts.find(({ type }) => type === 'timeZoneName')?.value ?? ''
    if (/^[A-Z]{3,5}$/.test(name)) return name
  }
  return undefined
}
