import { CHANGE_BATCH_MS, type RowChanges } from '../../src/api/dashboard/live.ts'
import type { ManagerStatusResponse, RowsMessage } from '../../src/api/generated/control.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { ReplicatedStore } from '../store/replicated-store.ts'
import { allRows, changedRows, type ManagerStatuses } from './changed-rows.ts'
import { ManagerStates } from './manager-states.ts'

/** Longest wait of the first message for the leader's view of the managers. */
const FIRST_ANSWER_MS = 250

export interface RowSource {
  readonly store: Pick<ReplicatedStore, 'view' | 'changesSince' | 'recentChanges'>
  readonly clock: Clock
  readonly status: () => Pick<ManagerStatusResponse, 'hasLeader' | 'leaderAddr' | 'leaderlessMs' | 'leaderlessReason'>
  /** The managers' Raft statuses as this manager sees them, used until the leader answers listManagers(). */
  readonly ownManagers: () => ManagerStatuses
  readonly listManagers: () => Promise<readonly Node[]>
}

/**
 * Streams the dashboard's rows from this manager's own copy of the state: all of them, then the changes of each
 * CHANGE_BATCH_MS. It has no queue: a reader that is slower than the store's history gets all rows again.
 */
export async function* followRows(source: RowSource, signal: AbortSignal): AsyncIterable<RowsMessage> {
  const { store, clock } = source
  const states = new ManagerStates(clock, source.ownManagers(), source.listManagers)
  await Promise.race([states.refresh(true), clock.sleep(FIRST_ANSWER_MS)])
  let version: number | undefined
  let leaderAddr = source.status().leaderAddr
  let stale: RowChanges['stale'] = null
  for (; ; await clock.sleep(CHANGE_BATCH_MS, signal)) {
    const status = source.status()
    void states.refresh(status.leaderAddr !== leaderAddr)
    leaderAddr = status.leaderAddr
    const view = store.view()
    const history = version === undefined ? undefined : store.changesSince(version)
    version = view.version
    const { nodeIds, events } = states.take()
    const managers = states.current
    const parts =
      history === undefined
        ? allRows(view, store.recentChanges(), managers)
        : changedRows(view, history, { managers, nodeIds })
    const before = stale
    const reason = `The cluster has no leader. ${status.leaderlessReason}`.trim()
    const sinceMs: number = stale?.sinceMs ?? Math.round(clock.nowMs() - status.leaderlessMs)
    stale = status.hasLeader ? null : { sinceMs, reason }
    const hasNews = history === undefined || events.length > 0 || before?.reason !== stale?.reason
    yield* messagesOf(parts, hasNews ? { stale, events } : undefined, clock)
  }
}

async function* messagesOf(
  parts: Iterable<RowChanges>,
  last: RowChanges | undefined,
  clock: Clock,
): AsyncIterable<RowsMessage> {
  let held: RowChanges | undefined
  for (const group of [parts, last === undefined ? [] : [last]])
    for (const part of group) {
      if (held !== undefined) {
        yield { json: JSON.stringify(held), more: true }
        await clock.sleep(0)
      }
      held = part
    }
  if (held !== undefined) yield { json: JSON.stringify(held), more: false }
}
