/** The time that continuous integration has, and the long tests that it spends it on. */
import { execFileSync } from 'node:child_process'
import { chooseLongTests, describeChoice, secondsOf, type Budget } from './choose-long-tests.ts'
import { readLanding, type Landing } from './landing.ts'
import { TEST_FOLDERS, type LongTest } from './long-tests.ts'

/** With up to four minutes of installation before it, a run ends within 70. */
export const CI_MINUTES_MAX = 66
/** A long test starts only if it should end by then. The rest is room for a slow machine. */
export const LONG_TESTS_END_SECONDS = 62 * 60

/**
 * The options of `npm run sim:world`: about five minutes on two cores. The range is fixed, so that a red run is about
 * the change. New seeds are the job of the nightly run.
 */
export const SEED_RANGE = ['--from', '101', '--seeds', '400'] as const

/** npm run suite -- full and the seeds, on the CI machine. */
const BEFORE_LONG_TESTS_SECONDS = (13 + 5) * 60
/** Tests that the change does not touch are worth a shorter wait. */
const ROTATION_END_SECONDS = 45 * 60

/** Measured: 2 for tests that mostly wait, and 1 for those that mostly compute. */
const SIDE_BY_SIDE_FACTOR = 1.5

export const LANDING_BUDGET: Budget = {
  sideBySideFactor: SIDE_BY_SIDE_FACTOR,
  seconds: LONG_TESTS_END_SECONDS - BEFORE_LONG_TESTS_SECONDS,
  rotationSeconds: ROTATION_END_SECONDS - BEFORE_LONG_TESTS_SECONDS,
}

/** The choice depends on the commit alone, not on how fast this machine is. */
export function planLanding(): {
  readonly edited: readonly LongTest[]
  /** The other tests, the most telling first. */
  readonly tests: readonly LongTest[]
  /** Tests that cover the change and do not fit. */
  readonly overflow: readonly LongTest[]
  /** Why the edited tests do not fit. */
  readonly fault: string | undefined
  readonly lines: readonly string[]
} {
  const landing = presentLanding()
  const choice = chooseLongTests(TEST_FOLDERS, landing, LANDING_BUDGET)
  const seeds = `seeds: npm run sim:world -- ${SEED_RANGE.join(' ')}`
  const minutes = secondsOf(choice.edited) / 60
  const minutesMax = (SIDE_BY_SIDE_FACTOR * LANDING_BUDGET.seconds) / 60
  const fault = `the edited long tests take ${Math.ceil(minutes)} minutes, and CI has ${minutesMax}: land them in parts`
  return {
    edited: choice.edited,
    tests: [...choice.covering, ...choice.rotating],
    fault: minutes > minutesMax ? fault : undefined,
    overflow: choice.leftOut,
    lines: [...describeChoice(landing, choice), seeds],
  }
}

function presentLanding(): Landing {
  const git = (...args: readonly string[]): string =>
    execFileSync('git', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'], maxBuffer: 2 ** 26 })
  return readLanding(git, process.env['CI_BASE'] || undefined, Date.now() / 1000)
}
