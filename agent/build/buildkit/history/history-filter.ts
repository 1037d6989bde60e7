import type { BuildRecord, BuildTime } from '../../../../src/api/generated/buildkit/control.ts'
import { parseDurationNs } from '../../../../src/base/duration.ts'
import { parseTimestampMs } from '../../../../src/base/timestamp.ts'
import { badOption } from '../control/option-table.ts'
import { readFilter, type FilterFields } from '../control/record-filter.ts'

const FILTER_FIELDS: FilterFields<BuildRecord> = {
  ref: ({ ref }) => ref,
  repository: ({ frontendAttrs }) => frontendAttrs['vcs:source'] ?? frontendAttrs['context']?.replace(/[#?].*/s, ''),
  status: ({ completedAt, error }) => {
    if (completedAt === undefined) return 'running'
    return error === undefined ? 'completed' : error.message.includes('context canceled') ? 'canceled' : 'error'
  },
}

/** Time fields of filters, in milliseconds. `completedAt` and `duration` are 0 while a build runs. */
const FILTER_TIMES: Readonly<Record<string, (record: BuildRecord) => number>> = {
  startedAt: ({ createdAt }) => msOf(createdAt),
  completedAt: ({ completedAt }) => msOf(completedAt),
  duration: ({ createdAt, completedAt }) => (completedAt === undefined ? 0 : msOf(completedAt) - msOf(createdAt)),
}

/** Filters of `docker buildx history ls`: "status==error,startedAt>24h". @throws `not-supported`, `bad-parameter` */
export function readHistoryFilter(texts: readonly string[], nowMs: number): (record: BuildRecord) => boolean {
  return readFilter(texts, FILTER_FIELDS, term => {
    const [, name = '', sign, orEqual, value = ''] = /^(startedAt|completedAt|duration)([<>])(=?)(.*)/.exec(term) ?? []
    const readMs = FILTER_TIMES[name]
    if (readMs === undefined) return undefined
    const limitMs = limitOf(name, value, nowMs)
    return record => {
      const ms = readMs(record)
      return ms === limitMs ? orEqual === '=' : ms > limitMs === (sign === '>')
    }
  })
}

function limitOf(name: string, value: string, nowMs: number): number {
  const durationNs = parseDurationNs(value)
  if (durationNs !== undefined) return name === 'duration' ? durationNs / 1e6 : nowMs - durationNs / 1e6
  const ms = name === 'duration' ? undefined : parseTimestampMs(value)
  if (ms === undefined) throw badOption(name, value, name === 'duration' ? 'a duration' : 'a duration or a time')
  return ms
}

function msOf(time: BuildTime | undefined): number {
  return time === undefined ? 0 : time.seconds * 1000 + time.nanos / 1e6
}
