import type { SuiteName } from './suites.ts'

/** `checks`: generated code, layout, house rules, linter. `chosen`: the long tests of this landing. */
export type Step = SuiteName | 'checks' | 'chosen' | 'switched-off'

/** What each command runs, in this order; the steps of one group run beside each other. */
export const PLANS = {
  test: [
    ['checks', 'unit'],
    ['simulation', 'end-to-end'],
  ],
  ci: [['checks', 'unit'], ['simulation', 'end-to-end'], ['chosen']],
  unit: [['checks', 'unit']],
  simulation: [['simulation']],
  e2e: [['end-to-end']],
  long: [['long'], ['machines']],
  hosts: [['machines']],
  extended: [['extended'], ['upgrade']],
  upgrade: [['upgrade']],
  all: [
    ['checks', 'unit'],
    ['simulation', 'end-to-end'],
    ['long'],
    ['machines'],
    ['extended'],
    ['upgrade'],
    ['switched-off'],
  ],
} satisfies Readonly<Record<string, readonly (readonly Step[])[]>>

export const isPlan = (name: string): name is keyof typeof PLANS => Object.hasOwn(PLANS, name)
