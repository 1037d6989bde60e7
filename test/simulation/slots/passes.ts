/** How deep each service is explored. */
import type { Depth } from './explore.ts'
import {
  allScenarios,
  BAD_VERSIONS,
  plainScenarios,
  policyScenarios,
  stackScenarios,
  type Scenario,
} from './scenario.ts'

export interface Pass {
  readonly depth: Depth
  readonly scenarios: readonly Scenario[]
}

const ORDERS = ['stop-first', 'start-first', 'mixed']
const ACTIONS = ['pause', 'rollback', 'continue']
const SCARCE = ['nothing', 'port', 'addresses']

/** Each shape of service with each bad version. Orders and failure actions rotate among them. */
function isInSample({ slots, mode, order, failureAction, bad, scarce }: Scenario): boolean {
  const [size, kind, lack] = [slots + Number(mode === 'global'), BAD_VERSIONS.indexOf(bad), SCARCE.indexOf(scarce)]
  return (
    order === ORDERS[(size + kind + lack) % 3] &&
    failureAction === ACTIONS[(size + 2 * kind + 2 * lack + Math.floor(kind / 3)) % 3]
  )
}

/** Where updates supersede each other, a failed one has to stay, and a task has to wait for another to stop. */
function letsUpdatesMeet({ slots, mode, order, failureAction, bad, scarce }: Scenario): boolean {
  const waits = order === 'mixed' ? scarce !== 'addresses' : order === 'stop-first' && bad === 'stuck'
  return waits && slots <= 2 && mode === 'replicated' && failureAction === 'pause'
}

/** Where a slot can be left empty, while another has the last task to fall back on. */
function mayLoseSlot({ slots, restart, bad, scarce, failureAction }: Scenario): boolean {
  return slots === 2 && restart === 'none' && bad === 'crashes' && scarce === 'nothing' && failureAction !== 'rollback'
}

/** Every nth, where n has no factor in common with the numbers of choices, so that the sample has each of them. */
function everyNth(scenarios: readonly Scenario[], n: number): readonly Scenario[] {
  return scenarios.filter((_, at) => at % n === 0)
}

/** What every run of CI explores. */
export function usualPasses(): readonly Pass[] {
  const [plain, policies, stacks] = [plainScenarios(), policyScenarios(), stackScenarios()]
  const losing = policies.filter(mayLoseSlot)
  const pausing = stacks.filter(
    ({ slots, bad, failureAction }) => slots === 1 && bad === 'crashes' && failureAction === 'pause',
  )
  return [
    { depth: { events: 1, others: 1 }, scenarios: allScenarios() },
    { depth: { events: 2, others: 2 }, scenarios: plain.filter(isInSample) },
    { depth: { events: 3, others: 0 }, scenarios: plain.filter(letsUpdatesMeet) },
    { depth: { events: 2, others: 2 }, scenarios: [...losing, ...everyNth(policies, 97), ...everyNth(stacks, 67)] },
    { depth: { events: 3, others: 2, only: /^(update b|crash)/ }, scenarios: losing },
    { depth: { events: 3, others: 1, only: /^(relabel|deploy b|rollback both|crash a)/ }, scenarios: pausing },
  ]
}
