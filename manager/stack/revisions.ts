/** Adds revisions to a stack: for deployments, and for what Docker's clients have changed. */
import type { AddressCheck, Service, Stack, StackRevision } from '../../src/api/generated/objects.ts'
import { IMAGE_UPDATES, isComposeService, NOTED_MESSAGE } from '../../src/api/swarm/stack.ts'
import { contentInUse, hasSpecOf, hasVersionOf, isSameRevision } from '../control/revision-content.ts'
import { replacedRevision } from '../control/revision-outcome.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { managersWithout } from '../store/outdated-managers.ts'
import { revisionState, rolloutOf, runningOutcome } from '../store/rollout.ts'
import { nameOf, stackObjects } from '../store/stack-objects.ts'
import { rollbackTarget } from './rollback-target.ts'
import { rotationNote, rotationsSince } from './rotations.ts'

/** Revisions kept of each stack. Each may keep versions of secrets and configs alive. */
export const REVISIONS_MAX = 10

/** Why a revision is superseded by the next one. */
export const REPLACED = 'another deployment has replaced it'

export const OUTSIDE_CHANGE = { client: '', cause: 'outside-change', message: NOTED_MESSAGE } as const

/** What the caller knows of a new revision. */
export type RevisionNote = Pick<StackRevision, 'client' | 'cause' | 'message' | 'file' | 'awaited'> &
  Pick<StackRevision, 'commit' | 'origin' | 'unconfirmed' | 'onFailure' | 'rollbackTo' | 'inputs' | 'addressCheck'> &
  Pick<StackRevision, 'person'>

/** Whether all managers support stack objects. An older manager stops when it receives one (D-981). */
export function areStacksSupported(view: StoreView): boolean {
  return managersWithout(view, 'stacks').length === 0
}

/**
 * Stores the stack's current content as a new, running revision.
 * @param last the previous revision with its final outcome, which overwrites the stored one. Get it from
 * replacedRevision() before changing the stack.
 */
export function addRevision(
  tx: StoreTx,
  name: string,
  note: RevisionNote,
  last: StackRevision | undefined,
  nowMs: number,
): void {
  if (!areStacksSupported(tx)) return
  const stack = tx.get('stack', name)
  // After scaling or an image update, inherit the origin (repository, folder, commit), but not the person who deployed.
  const inheritedOrigin = note.client === '' || note.client === IMAGE_UPDATES ? last?.origin : undefined
  const rotation = rotationNote(tx, name, note.rollbackTo === undefined ? last : undefined)
  const revision: StackRevision = {
    ...note,
    ...rotation,
    // A rotation leaves the stack at its commit.
    ...(rotation.isRotation && note.cause === 'outside-change' && { file: last?.file ?? '', commit: last?.commit }),
    ...contentInUse(tx, name),
    addressCheck: note.addressCheck ?? inheritedCheck(tx, name, note, last),
    number: (last?.number ?? 0) + 1,
    createdAtMs: nowMs,
    origin: note.origin ?? (inheritedOrigin && { ...inheritedOrigin, person: '' }),
    outcome: runningOutcome(tx, nowMs),
    unproven: {},
  }
  if (stack === undefined)
    return tx.create('stack', { id: name, spec: { annotations: { name, labels: {} } }, revisions: [revision] })
  tx.update(
    'stack',
    trimmed({ ...stack, revisions: [...stack.revisions.slice(0, -1), ...(last ? [last] : []), revision] }),
  )
}

/** Whoever changes the services of `shoal up`, their addresses are checked again. Other services have no check. */
function inheritedCheck(
  view: StoreView,
  name: string,
  { awaited }: RevisionNote,
  last: StackRevision | undefined,
): AddressCheck | undefined {
  const names = new Set([...awaited, ...(last?.addressCheck?.services ?? [])])
  const services = stackObjects(view, name).services.filter(
    service => isComposeService(service.spec?.annotations) && names.has(nameOf(service)),
  )
  return services.length === 0 ? undefined : { services: services.map(nameOf), isDue: false }
}

/** Drops the oldest revision that a rollback would not need. */
function trimmed(stack: Stack): Stack {
  if (stack.revisions.length <= REVISIONS_MAX) return stack
  const good = stack.revisions.findLast(each => revisionState(stack, each) === 'succeeded')
  const { revision, undone, substitutes } = rollbackTarget(stack) ?? {}
  const needed = [good, revision, undone, ...(substitutes?.values() ?? [])]
  const dropped = stack.revisions.slice(0, -1).find(each => !needed.includes(each)) ?? stack.revisions[0]
  return { ...stack, revisions: stack.revisions.filter(each => each !== dropped) }
}

/**
 * The services that changed or failed outside any revision. Empty if the stack differs from its newest revision only in
 * other ways; undefined if there is nothing to record.
 * @param rollbacks whether a service's own rollback counts. It is recorded only before the next deployment.
 */
export function unrecordedChanges(
  view: StoreView,
  name: string,
  rollbacks: 'count' | 'ignore',
): readonly Service[] | undefined {
  const { services } = stackObjects(view, name)
  const stack = view.get('stack', name)
  const last = stack?.revisions.at(-1)
  if (services.length === 0 || !areStacksSupported(view)) return undefined
  if (stack === undefined || last === undefined) return services
  // Whether the service was rolled back automatically, or to the stack's rollback target. `docker service rollback` may
  // lead elsewhere, even to a failed version, and then counts as an ordinary change.
  const isUndone = (service: Service): boolean => {
    if (service.rollout?.isRolledBack === true) return true
    if (service.updateStatus?.state.startsWith('rollback') !== true) return false
    const target = rollbackTarget(stack)?.revision
    return service.rollout === undefined || (target !== undefined && hasVersionOf(view, target, service))
  }
  const changed = services.filter(service =>
    service.rollout?.isRolledBack
      ? !isRolloutOf(last, service)
      : (!hasSpecOf(view, last, service) || rotationsSince(view, last, service).length > 0) &&
        (rollbacks === 'count' || !isUndone(service)),
  )
  if (changed.length > 0) return changed
  return (rollbacks === 'ignore' && services.some(isUndone)) || isSameRevision(last, contentInUse(view, name))
    ? undefined
    : []
}

/** Whether the service's rollout belongs to the revision, or to an earlier one. */
function isRolloutOf({ awaited, outcome, createdAtMs }: StackRevision, service: Service): boolean {
  const untilMs = awaited.includes(nameOf(service)) ? outcome?.endedAtMs || Infinity : createdAtMs + 1
  return rolloutOf(service).startedAtMs < untilMs
}

/** Adds a revision for unrecordedChanges(), so that a rollback can return to it, or knows that it has failed. */
export function recordExternalChanges(tx: StoreTx, name: string, rollbacks: 'count' | 'ignore', nowMs: number): void {
  const changed = unrecordedChanges(tx, name, rollbacks)
  if (changed === undefined) return
  const awaited = [...changed, ...stackObjects(tx, name).services.filter(isRollingOut)].map(nameOf)
  const note = { ...OUTSIDE_CHANGE, file: '', awaited: [...new Set(awaited)] }
  addRevision(tx, name, note, replacedRevision(tx, name, REPLACED, nowMs), nowMs)
}

/** Whether the service is on its way to the spec that it was last given. */
export function isRollingOut(service: Service): boolean {
  const { state, isRolledBack } = rolloutOf(service)
  return state === 'running' && !isRolledBack
}

export function updateNewest(tx: StoreTx, name: string, change: (revision: StackRevision) => StackRevision): void {
  const stack = tx.get('stack', name)
  const last = stack?.revisions.at(-1)
  if (stack !== undefined && last !== undefined)
    tx.update('stack', { ...stack, revisions: stack.revisions.with(-1, change(last)) })
}
