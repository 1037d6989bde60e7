import type { Meta, Task } from '../../src/api/generated/objects.ts'
import type { Proposal } from '../../src/api/generated/raft.ts'
import { leanTask } from './lean-task.ts'
import type { StoreChange } from './object-store.ts'
import {
  fromStoreObject,
  NAMED_KINDS,
  nameOf,
  versionOf,
  withMeta,
  type AnyObject,
  type KindedObject,
} from './store-object.ts'
import type { StoreState } from './store-state.ts'

export interface Applied {
  readonly state: StoreState
  readonly changes: readonly StoreChange[]
}

/**
 * Applies one log entry as a whole. Pure, with the same result on every manager: versions are the entry's index, times
 * are the proposer's.
 * @param isApplied whether the proposal with this id was applied
 * @returns undefined when the entry does not apply, because the objects that it was computed from have changed: an
 * entry of another leader came between
 */
export function applyProposal(
  before: StoreState,
  index: number,
  proposal: Proposal,
  isApplied: (requestId: string) => boolean,
): Applied | undefined {
  if (proposal.after !== '' && !isApplied(proposal.after)) return undefined
  let state = before
  const edit = {}
  const changes: StoreChange[] = []
  for (const action of proposal.actions) {
    if (action.object === undefined) return undefined
    const target = fromStoreObject(action.object)
    const { kind, object } = target
    const old: AnyObject | undefined = state.get(kind, object.id)
    if ((old === undefined) !== (action.kind === 'create')) return undefined
    if (old !== undefined && action.presumed !== true && versionOf(old) !== versionOf(object)) return undefined
    if (action.kind === 'remove') {
      state = state.drop(kind, object.id, edit)
      changes.push({ kind, action: 'remove', object: old, old } as StoreChange)
      continue
    }
    const meta: Meta = {
      version: index,
      createdAtMs: old?.meta
        ? Math.min(old.meta.createdAtMs, object.meta?.createdAtMs || Infinity)
        : proposal.proposedAtMs,
      updatedAtMs: proposal.proposedAtMs,
    }
    const stored = kind === 'task' ? leanTask(object as Task, meta, old as Task | undefined) : withMeta(object, meta)
    state = state.put(kind, stored, edit)
    changes.push(
      (old === undefined
        ? { kind, action: 'create', object: stored }
        : { kind, action: 'update', object: stored, old }) as StoreChange,
    )
  }
  return changes.some(change => change.action !== 'remove' && !hasUniqueName(state, change))
    ? undefined
    : { state: state.at(index), changes }
}

/** Checked last, because names can move between objects within one entry. Only objects with a new name are checked. */
function hasUniqueName(state: StoreState, { kind, object, old }: KindedObject & { readonly old?: AnyObject }): boolean {
  const name = nameOf(kind, object)
  if (old !== undefined && nameOf(kind, old) === name) return true
  return name === '' || !NAMED_KINDS.has(kind) || state.holdersOfName(kind, name, 2).length < 2
}
