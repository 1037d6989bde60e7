/** RFC 3339 in UTC with nine decimals. Such times compare as text. */
export type LineTime = string

export const EARLIEST: LineTime = '1970-01-01T00:00:00.000000000Z'
export const LATEST: LineTime = '9999-12-31T23:59:59.999999999Z'
export const SECOND_NS = 1e9
const SECONDS_LENGTH = 19

/** A time as two numbers, since a bigint for each line is slow. */
export interface Moment {
  readonly second: number
  readonly ns: number
}

/** @param before an earlier result for the same second, which avoids formatting the date again */
export function lineTime({ second, ns }: Moment, before = new Date(second * 1000).toISOString()): LineTime {
  return `${before.slice(0, SECONDS_LENGTH)}.${String(ns).padStart(9, '0')}Z`
}

export function lineTimeOfMs(atMs: number): LineTime {
  return `${new Date(atMs).toISOString().slice(0, -1)}000000Z`
}

export function momentOf(time: LineTime): Moment {
  return {
    second: Date.parse(`${time.slice(0, SECONDS_LENGTH)}Z`) / 1000,
    ns: Number(time.slice(SECONDS_LENGTH + 1, -1)),
  }
}

export function byLineTime(a: LineTime, b: LineTime): number {
  return a < b ? -1 : a > b ? 1 : 0
}
