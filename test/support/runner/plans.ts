import type { SuiteName } from './suites.ts'

/**
 * `checks`: generated code, layout, house rules, linter. `fresh-seeds` and `chosen`: the stories of the
 * simulated world and the long tests of this landing. `overflow`: the covering tests that `chosen` has no time for.
 */
export type Step = SuiteName | 'checks' | 'fresh-seeds' | 'chosen' | 'overflow' | 'switched-off'

const TEST = [
  ['checks', 'unit'],
  ['simulation', 'end-to-end'],
] as const
const LONG = [['long'], ['upgrade'], ['machines']] as const

/** What each command runs, in this order; the steps of one group run beside each other. */
export const PLANS = {
  test: TEST,
  ci: [...TEST, ['fresh-seeds'], ['chosen']],
  landing: [['chosen']],
  overflow: [['overflow']],
  unit: [['checks', 'unit']],
  simulation: [['simulation']],
  e2e: [['end-to-end']],
  long: LONG,
  hosts: [['machines']],
  upgrade: [['upgrade']],
  all: [...TEST, ...LONG, ['switched-off']],
} satisfies Readonly<Record<string, readonly (readonly Step[])[]>>

export const isPlan = (name: string): name is keyof typeof PLANS => Object.hasOwn(PLANS, name)
