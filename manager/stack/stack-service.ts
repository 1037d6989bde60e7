import type {
  ChangeStackRequest,
  ChangeStackResponse,
  RemoveStackRequest,
  RemoveStackResponse,
  ReportRolloutRequest,
  ReportRolloutResponse,
  StackChange,
} from '../../src/api/generated/stacks.ts'
import { checkInScope } from '../../src/api/swarm/stack-scope.ts'
import type { Cancellation } from '../../src/base/async/abort.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { createId } from '../../src/base/ids.ts'
import type { Random } from '../../src/base/random.ts'
import { confine } from '../control/deployer/confine.ts'
import type { ObjectStore, StoreTx } from '../store/object-store.ts'
import { NO_INVENTORIES } from '../store/volume-inventories.ts'
import { applyStack, idsNeeded, type AppliedStack } from './apply-stack.ts'
import { forecast } from './forecast.ts'
import { refuseMissingBlobs } from './missing-blobs.ts'
import { planIdOf } from './plan-id.ts'
import { removeStack } from './remove-stack.ts'
import { leavesUnproven, markUnapproved } from '../control/unproven-revisions.ts'
import { NOTED, noteRevision, revisionBeforeFailure } from './revisions.ts'
import { confirmRevision, replacedBy, RolloutLeases } from './rollouts.ts'
import { stackObjects } from '../store/stack-objects.ts'

/** The Stacks service of proto/stacks.proto on the leader. Each change of a stack is one transaction. */
export class StackService {
  readonly #store: ObjectStore
  readonly #clock: Clock
  readonly #random: Random
  readonly #leases: RolloutLeases

  constructor(parts: { readonly store: ObjectStore; readonly clock: Clock; readonly random: Random }) {
    this.#store = parts.store
    this.#clock = parts.clock
    this.#random = parts.random
    this.#leases = new RolloutLeases(parts.clock)
  }

  /** The changes that deploy() would make now. @throws the errors of deploy() */
  plan(asked: ChangeStackRequest, inventories = NO_INVENTORIES): ChangeStackResponse {
    checkStack(asked)
    const nowMs = this.#clock.nowMs()
    const ids = this.#newIds(asked)
    return this.#store.rehearse(tx => {
      const request = withRollbackTarget(tx, asked)
      noteOthers(tx, request.name, nowMs)
      const revision = newestRevision(tx, request.name)
      const { changes } = apply(tx, request, ids, nowMs)
      const planId = planIdOf(tx, request, changes)
      const watched = this.#leases.isHeld(request.name) ? { watched: true } : {}
      return { planId, revision, ...forecast(tx, changes, nowMs, inventories), ...watched }
    })
  }

  /** @throws the errors of applyStack(); `plan-outdated` (failed-precondition). Then nothing is changed. */
  async deploy(asked: ChangeStackRequest, signal: Cancellation): Promise<ChangeStackResponse> {
    checkStack(asked)
    const nowMs = this.#clock.nowMs()
    const ids = this.#newIds(asked)
    const { name, client } = asked
    return this.#store.update(tx => {
      const request = withRollbackTarget(tx, asked)
      // The repeat of a request that was answered before: its list of changes is no longer known.
      if (tx.claim(request.requestId, name) !== undefined)
        return { planId: '', revision: newestRevision(tx, name), changes: [] }
      noteOthers(tx, name, nowMs)
      const isUnproven = stackObjects(tx, name).services.some(service => leavesUnproven(tx, service, nowMs))
      const unproven = isUnproven ? newestRevision(tx, name) : undefined
      const { changes, message, file, commit, origin } = apply(tx, request, ids, nowMs)
      const planId = planIdOf(tx, request, changes)
      if (request.planId !== '' && request.planId !== planId) throw outdated(request, planId)
      const isWatched = request.watched === true
      noteRevision(
        tx,
        name,
        {
          client,
          message,
          file,
          ...(commit && { commit }),
          ...(origin && { origin }),
          ...(isWatched && { unconfirmed: true }),
        },
        nowMs,
      )
      const revision = newestRevision(tx, name)
      const isUndone = (number: number): boolean => request.afterFailure === true && number > request.revision
      markUnapproved(tx, name, number => number !== revision && (number === unproven || isUndone(number)))
      if (isWatched) this.#leases.renew(name, revision)
      return { planId, revision, changes }
    }, signal)
  }

  /** Takes a report of the client that follows the rollout of a revision. */
  async reportRollout(request: ReportRolloutRequest, signal: Cancellation): Promise<ReportRolloutResponse> {
    const { name, revision, state } = request
    if (state === 'succeeded') await this.#store.update(tx => confirmRevision(tx, name, revision), signal)
    const stack = this.#store.view().get('stack', name)
    if (state === 'watching' && stack !== undefined) this.#leases.renew(name, revision)
    else this.#leases.release(name, revision)
    return { replacedBy: replacedBy(stack, revision) }
  }

  async remove(request: RemoveStackRequest, signal: Cancellation): Promise<RemoveStackResponse> {
    checkStack(request)
    const { name, requestId } = request
    const removed = await this.#store.update(
      (tx): readonly StackChange[] => (tx.claim(requestId, name) === undefined ? removeStack(tx, name) : []),
      signal,
    )
    return { removed }
  }

  /** Created outside the transaction, which can run twice. */
  #newIds(request: ChangeStackRequest): readonly string[] {
    return Array.from({ length: idsNeeded(this.#store.view(), request) }, () => createId(this.#random))
  }
}

function checkStack({ name, deployer }: Pick<ChangeStackRequest, 'name' | 'deployer'>): void {
  if (deployer !== undefined) checkInScope(deployer.stacks, name)
}

function apply(tx: StoreTx, request: ChangeStackRequest, ids: readonly string[], nowMs: number): AppliedStack {
  if (request.content !== undefined) refuseMissingBlobs(tx, request.content)
  const asked = { deployer: request.deployer, services: request.content?.services }
  return confine(tx, asked, confined => applyStack(confined, request, eachOnce(ids), nowMs))
}

function withRollbackTarget(tx: StoreTx, request: ChangeStackRequest): ChangeStackRequest {
  if (request.content !== undefined || request.revision !== 0) return request
  return { ...request, revision: revisionBeforeFailure(tx, request.name)?.number ?? 0 }
}

/** Adds a revision for what other clients deployed, so that a rollback can return to it. */
function noteOthers(tx: StoreTx, name: string, nowMs: number): void {
  if (stackObjects(tx, name).services.length > 0) noteRevision(tx, name, { client: '', ...NOTED }, nowMs)
}

function eachOnce(ids: readonly string[]): () => string {
  let at = 0
  return () => ids[at++] ?? ''
}

function newestRevision(tx: StoreTx, name: string): number {
  return tx.get('stack', name)?.revisions.at(-1)?.number ?? 0
}

function outdated({ name, planId }: ChangeStackRequest, now: string): ShoalError {
  return new ShoalError(
    'failed-precondition',
    'plan-outdated',
    `the plan ${planId} of the stack ${name} no longer holds: the request or the cluster has changed since, and it ` +
      `would do something else now (${now}); look at a new plan`,
  )
}
