/**
 * What no transaction may do, whichever loop or command runs it. Each invariant judges a change and not a state, so
 * whatever an older version has stored still loads and can be changed. Only the leader checks them, before it proposes.
 */
import type { Stack } from '../../src/api/generated/objects.ts'
import { isAtLeast, stateOf } from '../../src/api/swarm/task-state.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { ObjectKind, ObjectTypes } from './object-store.ts'

type Invariant<T> = readonly [rule: string, holds: (old: T, next: T) => boolean]

const INVARIANTS: { readonly [K in ObjectKind]?: readonly Invariant<ObjectTypes[K]>[] } = {
  task: [
    ['a task keeps its service and slot', (old, next) => next.serviceId === old.serviceId && next.slot === old.slot],
    ["a task's node is set once", (old, next) => old.nodeId === '' || next.nodeId === old.nodeId],
    ["a task's state only advances", (old, next) => isAtLeast(stateOf(next), stateOf(old))],
    ["a task's verdict is written once", (old, next) => old.verdict === undefined || next.verdict === old.verdict],
  ],
  // Nodes compare epochs to decide which copy of the data is the newer one.
  volume: [["a volume's epoch only grows", (old, next) => next.epoch >= old.epoch]],
  stack: [
    ['revision numbers only grow', (old, next) => newestNumber(next) >= newestNumber(old)],
    ['the outcome of a revision is written once', keepsOutcomes],
  ],
  cluster: [
    [
      'the capability that managers need only grows',
      (old, next) => (next.managerCapability ?? 0) >= (old.managerCapability ?? 0),
    ],
    ['restores stay on record', (old, next) => old.incarnations.every((each, at) => next.incarnations[at] === each)],
  ],
}

/** @throws ShoalError `invariant-violated` (internal), which fails only the transaction that makes this update */
export function assertInvariants<K extends ObjectKind>(kind: K, old: ObjectTypes[K], next: ObjectTypes[K]): void {
  for (const [rule, holds] of INVARIANTS[kind] ?? []) {
    if (holds(old, next)) continue
    const message = `refused to change ${kind} ${old.id}, because ${rule}. This is a bug in Shoal: please report it`
    throw new ShoalError('internal', 'invariant-violated', message)
  }
}

function newestNumber({ revisions }: Stack): number {
  return revisions.at(-1)?.number ?? 0
}

function keepsOutcomes(old: Stack, next: Stack): boolean {
  return next.revisions.every(({ number, outcome }) => {
    const before = old.revisions.find(each => each.number === number)?.outcome?.state ?? 'running'
    return before === 'running' || outcome?.state === before
  })
}
