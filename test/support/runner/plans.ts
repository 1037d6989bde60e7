import type { SuiteName } from './suites.ts'

/**
 * `checks`: generated code, layout, house rules, linter. `all-rounds`: the property tests that `unit` shortens.
 * `few-seeds` and CI's `seed-range`: the simulated world. `chosen`: the long tests of this landing.
 * `overflow`: the covering tests that `chosen` has no time for.
 */
export type Step =
  | SuiteName
  | 'checks'
  | 'all-rounds'
  | 'few-seeds'
  | 'seed-range'
  | 'chosen'
  | 'overflow'
  | 'switched-off'

const TEST = [['tour', 'few-seeds', 'unit']] as const
const FULL = [...TEST, ['checks', 'contracts'], ['all-rounds'], ['simulation', 'end-to-end']] as const
const LONG = [['long'], ['upgrade'], ['machines']] as const

/** What each command runs, in this order; the steps of one group run beside each other. */
export const PLANS = {
  test: TEST,
  full: FULL,
  ci: [...FULL, ['seed-range'], ['chosen']],
  landing: [['chosen']],
  overflow: [['overflow']],
  unit: [['unit'], ['checks', 'contracts'], ['all-rounds']],
  simulation: [['simulation']],
  e2e: [['tour'], ['end-to-end']],
  long: LONG,
  hosts: [['machines']],
  upgrade: [['upgrade']],
  all: [...FULL, ...LONG, ['switched-off']],
} satisfies Readonly<Record<string, readonly (readonly Step[])[]>>

export const isPlan = (name: string): name is keyof typeof PLANS => Object.hasOwn(PLANS, name)
