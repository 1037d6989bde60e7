import { isAtLeast } from '../../../src/base/host-needs.ts'

/** Converts CPU shares of cgroup v1 (2 to 262144) to a weight of v2 (1 to 10000). */
export type CpuWeight = (shares: number) => number

/** First versions that convert the default of 1024 shares to the default weight of 100. */
const LOGARITHMIC_SINCE: Readonly<Record<'crun' | 'runc', string>> = { crun: '1.23', runc: '1.3.2' }

/**
 * The conversion that this runtime version uses. `docker update` must turn shares into the same weight as the runtime
 * does when it starts a container.
 */
export function cpuWeightOf(name: 'crun' | 'runc', version: string): CpuWeight {
  return isAtLeast(version, LOGARITHMIC_SINCE[name]) ? logarithmicWeight : linearWeight
}

export function linearWeight(shares: number): number {
  return Math.floor(1 + ((clamp(shares) - 2) * 9999) / 262_142)
}

/** Maps the lowest, default and highest shares to the lowest, default and highest weight. */
export function logarithmicWeight(shares: number): number {
  const clamped = clamp(shares)
  if (clamped === 2 || clamped === SHARES_MAX) return clamped === 2 ? 1 : 10_000
  const log = Math.log2(clamped)
  return Math.ceil(10 ** ((log * log + 125 * log) / 612 - 7 / 34))
}

const SHARES_MAX = 262_144

function clamp(shares: number): number {
  return Math.min(Math.max(shares, 2), SHARES_MAX)
}
