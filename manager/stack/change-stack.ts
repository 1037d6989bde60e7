/** A deployment or rollback as one transaction: it ends the stack's newest revision, and begins the next. */
import type { AddressCheck, StackRevision } from '../../src/api/generated/objects.ts'
import type { ChangeStackRequest, StackChange, StackContent } from '../../src/api/generated/stacks.ts'
import { revisionCause } from '../../src/api/swarm/stack.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { missingSecretText, secretVariablesOf } from '../../src/api/swarm/secret-variables.ts'
import { confine } from '../control/deployer/confine.ts'
import { contentInUse, isSameRevision } from '../control/revision-content.ts'
import { blamedService, endedRevision, replacedRevision } from '../control/revision-outcome.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { managersWithout } from '../store/outdated-managers.ts'
import { revisionState, rolloutOf, runningOutcome } from '../store/rollout.ts'
import { nameOf, stackObjects } from '../store/stack-objects.ts'
import { applyStack, type AppliedStack } from './apply-stack.ts'
import { addRevision, isRollingOut, recordExternalChanges, REPLACED, updateNewest } from './revisions.ts'

export interface ChangedStack {
  readonly changes: readonly StackChange[]
  /** The number of the newest revision before the change. */
  readonly base: number
  /** The revision that a rollback restores. */
  readonly target: StackRevision | undefined
}

/** @throws the errors of applyStack() and confine() */
export function changeStack(
  tx: StoreTx,
  request: ChangeStackRequest,
  nextId: () => string,
  nowMs: number,
): ChangedStack {
  const { name, content, deployer } = request
  if (content !== undefined) refuseMissingBlobs(tx, content)
  if (request.afterFailure !== true) recordExternalChanges(tx, name, content === undefined ? 'ignore' : 'count', nowMs)
  const last = lastRevision(tx, request, nowMs)
  // The target of a rollback depends on how the last revision has ended.
  if (content === undefined && last !== undefined) updateNewest(tx, name, () => last)
  const applied = confine(tx, { deployer, services: content?.services }, confined =>
    applyStack(confined, request, nextId, nowMs),
  )
  const target = tx.get('stack', name)?.revisions.find(({ number }) => number === applied.rollbackTo)
  recordChange(tx, request, applied, last, nowMs)
  return { changes: applied.changes, base: last?.number ?? 0, target }
}

/**
 * Begins a revision, unless the stack is unchanged and its newest revision is running or has succeeded. An unchanged
 * request may give a running revision its failure policy.
 */
function recordChange(
  tx: StoreTx,
  request: ChangeStackRequest,
  { changes, ...note }: AppliedStack,
  last: StackRevision | undefined,
  nowMs: number,
): void {
  const { name, client } = request
  const stack = tx.get('stack', name)
  const stored = stack?.revisions.at(-1)
  // The content has no versions of external secrets and configs, so their changes show only in the services.
  const isSame =
    stack !== undefined &&
    stored !== undefined &&
    isSameRevision(stored, contentInUse(tx, name)) &&
    !changes.some(({ dataChanged, kind }) => kind === 'service' && dataChanged)
  const state = isSame ? revisionState(stack, stored) : undefined
  const policy = policyOf(tx, request)
  if (state !== 'running' && state !== 'succeeded') {
    const isRetry = state === 'failed' && request.content !== undefined
    const silent = isRetry ? blamedService(stored) : undefined
    const unmended = request.content === undefined ? unmendedServices(tx, changes, stored) : []
    const changed = awaitedServices(tx, changes, isRetry, nowMs)
    const awaited = [...new Set([...changed, ...unmended, ...(silent ? [silent] : [])])]
    const addressCheck = addressCheckOf(request, last)
    addRevision(tx, name, { ...note, ...policy, client, awaited, ...(addressCheck && { addressCheck }) }, last, nowMs)
  } else if (state === 'running' && stored?.rollbackTo === undefined && (request.watched || request.onFailure))
    updateNewest(tx, name, revision => ({
      ...revision,
      ...policy,
      addressCheck: revision.addressCheck ?? addressCheckOf(request),
    }))
  // `repeatedAtMs` records that a client has deployed the same content again after an automatic rollback.
  if (!isSame || request.content === undefined || stored.repeatedAtMs !== undefined) return
  if (
    revisionCause(stored) === 'automatic-rollback' ||
    stackObjects(tx, name).services.some(each => each.rollout?.isRolledBack)
  )
    updateNewest(tx, name, revision => ({ ...revision, repeatedAtMs: nowMs }))
}

/** A rollback checks the addresses if the revision that it undoes did. */
function addressCheckOf(
  { content, checksAddresses }: ChangeStackRequest,
  last?: StackRevision,
): AddressCheck | undefined {
  if (content === undefined) return last?.addressCheck && { services: last.addressCheck.services, isDue: false }
  return checksAddresses ? { services: content.services.map(spec => nameOf({ spec })), isDue: false } : undefined
}

function policyOf(
  view: StoreView,
  { watched, onFailure, deployer }: ChangeStackRequest,
): Pick<StackRevision, 'unconfirmed' | 'onFailure'> {
  // Store the policy only if all managers support it: an older leader would ignore it. Otherwise the client rolls back.
  const leaderRollsBack = onFailure !== undefined && managersWithout(view, 'outcomes').length === 0
  return {
    unconfirmed: watched,
    onFailure: leaderRollsBack ? { ...onFailure, deployerStacks: deployer?.stacks ?? [] } : undefined,
  }
}

/** The services that the request changed, or that are still rolling out. A retry restarts failed rollouts. */
function awaitedServices(
  tx: StoreTx,
  changes: readonly StackChange[],
  isRetry: boolean,
  nowMs: number,
): readonly string[] {
  return changes.flatMap(({ kind, id, action }) => {
    const service = kind === 'service' ? tx.get('service', id) : undefined
    if (service === undefined || service.rollout?.isRolledBack === true) return []
    const isRetried = isRetry && rolloutOf(service).state === 'failed'
    if (isRetried) tx.update('service', { ...service, rollout: runningOutcome(tx, nowMs) })
    return isRetried || action !== 'none' || isRollingOut(service) ? nameOf(service) : []
  })
}

/** The failed services of the undone revision that a rollback leaves as they are. They fail the rollback too. */
function unmendedServices(
  view: StoreView,
  changes: readonly StackChange[],
  undone: StackRevision | undefined,
): readonly string[] {
  return changes.flatMap(({ kind, id, name, action }) => {
    const service = kind === 'service' && action === 'none' ? view.get('service', id) : undefined
    if (service === undefined || undone?.awaited.includes(name) !== true) return []
    const { state, isRolledBack } = rolloutOf(service)
    return state === 'failed' && !isRolledBack ? name : []
  })
}

/**
 * The newest revision, with the outcome that this request ends it with. A rollback after a failure marks a running
 * revision as failed: older clients detect failure themselves, possibly before the leader.
 */
function lastRevision(
  tx: StoreTx,
  { name, afterFailure }: ChangeStackRequest,
  nowMs: number,
): StackRevision | undefined {
  const stored = tx.get('stack', name)?.revisions.at(-1)
  if (afterFailure !== true || stored === undefined) return replacedRevision(tx, name, REPLACED, nowMs)
  const { onFailure: _policy, rollbackNote: _note, ...revision } = stored
  // `unapproved` is the flag by which versions up to 0.3.0 know a failed revision.
  if ((revision.outcome?.state ?? 'running') !== 'running') return { ...revision, unapproved: true }
  return endedRevision(tx, revision, { state: 'failed', reason: 'its client has rolled it back' }, nowMs)
}

/**
 * Reports missing secrets and configs by name. A stack sends no ids, so the later error would be "malformed reference".
 * @throws ShoalError `invalid-spec`
 */
function refuseMissingBlobs(view: StoreView, content: StackContent): void {
  const exists = (kind: 'secret' | 'config', name: string): boolean =>
    view.findByName(kind, name) !== undefined ||
    content[`${kind}s`].some(spec => nameOf({ spec }).toLowerCase() === name.toLowerCase())
  for (const spec of content.services) {
    const { secrets = [], configs = [] } = spec.task?.container ?? {}
    for (const { variable, secretId, secretName } of secretVariablesOf(spec.task?.container))
      if (secretId === '' && !exists('secret', secretName))
        throw invalidSpec(`service ${nameOf({ spec })}: ${missingSecretText(variable, secretName)}`)
    const references = [
      ...secrets.map(({ secretId, secretName }) => ['secret', secretId, secretName] as const),
      ...configs.map(({ configId, configName }) => ['config', configId, configName] as const),
    ]
    for (const [kind, id, name] of references)
      if (id === '' && !exists(kind, name)) throw invalidSpec(`service ${nameOf({ spec })}: ${kind} not found: ${name}`)
  }
}
