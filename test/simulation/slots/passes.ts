/** How deep each service is explored. */
import type { Depth } from './explore.ts'
import { allScenarios, BAD_VERSIONS, type Scenario } from './scenario.ts'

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

/** What every run of CI explores. */
export function usualPasses(): readonly Pass[] {
  const all = allScenarios()
  return [
    { depth: { events: 1, others: 1 }, scenarios: all },
    { depth: { events: 2, others: 2 }, scenarios: all.filter(isInSample) },
    { depth: { events: 3, others: 0 }, scenarios: all.filter(letsUpdatesMeet) },
  ]
}
