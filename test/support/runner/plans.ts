import type { SuiteName } from './suites.ts'

/**
 * `checks`: generated code, layout, house rules, linter. `all-rounds`: the property tests that `unit` shortens.
 * `few-seeds` and CI's `seed-range`: the simulated world. `all-long`: `long`, `upgrade` and `machines` in one pool.
 * `chosen`: the long tests of this landing. `overflow`: the covering tests that `chosen` has no time for.
 */
export type Step =
  | SuiteName
  | 'checks'
  | 'all-rounds'
  | 'few-seeds'
  | 'seed-range'
  | 'all-long'
  | 'chosen'
  | 'overflow'
  | 'switched-off'

export interface Plan {
  readonly summary: string
  /** In this order; the steps of one group run beside each other. */
  readonly steps: readonly (readonly Step[])[]
}

export const STEPS_OF_NPM_TEST: readonly Step[] = ['tour', 'few-seeds', 'unit']
const TEST = [STEPS_OF_NPM_TEST] as const
const FULL = [...TEST, ['checks', 'contracts'], ['all-rounds'], ['simulation', 'end-to-end']] as const

/** What `npm run suite -- NAME` runs. */
export const PLANS = {
  test: { summary: 'as npm test: types, unit tests, four seeds, and a tour with real containers', steps: TEST },
  unit: {
    summary: 'linters, house rules, contracts, and unit tests with all their rounds',
    steps: [['unit'], ['checks', 'contracts'], ['all-rounds']],
  },
  simulation: { summary: 'Raft, slots and the stored stories of the simulated world', steps: [['simulation']] },
  e2e: { summary: 'real containers and hosts', steps: [['tour'], ['end-to-end']] },
  full: { summary: 'the previous four', steps: FULL },
  landing: { summary: 'the long tests that CI would choose for your change', steps: [['chosen']] },
  overflow: { summary: 'those that cover your change but do not fit into CI', steps: [['overflow']] },
  ci: { summary: 'as .ci/run: full, 400 seeds, and landing', steps: [...FULL, ['seed-range'], ['chosen']] },
  upgrade: { summary: 'released builds with the current one', steps: [['upgrade']] },
  hosts: { summary: 'emulated machines with their own kernel and systemd; needs x86-64', steps: [['machines']] },
  long: { summary: 'all long tests, including the previous two', steps: [['all-long']] },
  'switched-off': { summary: 'disables capabilities; their tests must then fail', steps: [['switched-off']] },
  all: {
    summary: 'everything that has not yet passed for the present code',
    steps: [...FULL, ['seed-range'], ['all-long'], ['switched-off']],
  },
} satisfies Readonly<Record<string, Plan>>

export const isPlan = (name: string): name is keyof typeof PLANS => Object.hasOwn(PLANS, name)
