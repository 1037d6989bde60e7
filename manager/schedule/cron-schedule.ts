import { Cron } from 'croner'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { parseDurationNs } from '../../src/base/duration.ts'

/** Returns the first time after `afterMs`, or undefined if there is none. */
export type Schedule = (afterMs: number) => number | undefined

const ZONE = /^(?:CRON_TZ|TZ)=(\S*)\s+/
const EVERY = /^@every\s+(.*)$/
const NICKNAME = /^@(?:yearly|annually|monthly|weekly|daily|midnight|hourly)$/
const SECOND_MS = 1_000

/**
 * Parses the syntax of robfig/cron, which swarm-cronjob uses: five fields, or six with seconds first, `@daily` and the
 * like, `@every 1h30m`, and `CRON_TZ=Area/City` before any of them. Times are UTC by default.
 * @throws ShoalError `invalid-spec` with the reason
 */
export function parseSchedule(text: string): Schedule {
  const zone = ZONE.exec(text)
  const pattern = text.slice(zone?.[0].length ?? 0).trim()
  const timezone = zone?.[1] ?? 'UTC'
  const period = EVERY.exec(pattern)
  return period === null ? cronFieldsSchedule(text, pattern, timezone) : intervalSchedule(text, period[1] ?? '')
}

function intervalSchedule(text: string, period: string): Schedule {
  const periodNs = parseDurationNs(period.trim())
  if (periodNs === undefined || periodNs <= 0)
    throw badSchedule(text, `"${period}" is not a duration such as 90s or 1h30m`)
  const periodMs = Math.max(SECOND_MS, floorToSecond(periodNs / 1e6))
  return afterMs => floorToSecond(afterMs) + periodMs
}

/**
 * Follows Vixie cron when clocks change: a fixed time that is skipped runs right after the gap, and one that occurs
 * twice runs once; fields with `*` or a step follow elapsed time.
 */
function cronFieldsSchedule(text: string, pattern: string, timezone: string): Schedule {
  const count = pattern.split(/\s+/).length
  if (!NICKNAME.test(pattern) && (pattern.startsWith('@') || (count !== 5 && count !== 6)))
    throw badSchedule(text, 'it takes five fields, six with seconds, @daily or the like, or @every and a duration')
  const { cron, first } = read(text, pattern, timezone)
  if (first === null) throw badSchedule(text, 'that day never comes')
  return afterMs => cron.nextRun(new Date(afterMs))?.getTime()
}

function read(text: string, pattern: string, timezone: string): { readonly cron: Cron; readonly first: Date | null } {
  try {
    const cron = new Cron(pattern, { timezone, paused: true, sloppyRanges: true, fixedTimeRule: 'no-wildcard' })
    return { cron, first: cron.nextRun(new Date(0)) }
  } catch (error) {
    if (!isZone(timezone))
      throw badSchedule(text, `the time zone "${timezone}" is not known; write one like Europe/Paris`)
    throw badSchedule(text, error instanceof Error ? error.message.replace(/^\w+: /, '') : String(error))
  }
}

function isZone(name: string): boolean {
  try {
    new Intl.DateTimeFormat('en', { timeZone: name }).format(0)
    return true
  } catch {
    return false
  }
}

function floorToSecond(ms: number): number {
  return ms - (ms % SECOND_MS)
}

function badSchedule(text: string, reason: string): Error {
  return invalidSpec(`the schedule "${text}" is not valid: ${reason}`)
}
