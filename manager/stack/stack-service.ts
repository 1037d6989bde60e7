import { createHmac } from 'node:crypto'
import { encode } from '../../src/api/codec/codec.ts'
import type { ForecastNodesRequest, ForecastNodesResponse } from '../../src/api/generated/control.ts'
import type { Stack, StackCommit, StackRevision } from '../../src/api/generated/objects.ts'
import type {
  ChangeStackRequest,
  ChangeStackResponse,
  RemoveStackRequest,
  RemoveStackResponse,
  ReportRolloutRequest,
  ReportRolloutResponse,
  StackChange,
} from '../../src/api/generated/stacks.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { checkInScope } from '../../src/api/swarm/stack-scope.ts'
import { revisionCause, ROLLOUT_LEASE_MS } from '../../src/api/swarm/stack.ts'
import type { Cancellation } from '../../src/base/async/abort.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { createId } from '../../src/base/ids.ts'
import type { Random } from '../../src/base/random.ts'
import { keepingProtection } from '../control/keep-protection.ts'
import type { ObjectStore, StoreTx, StoreView } from '../store/object-store.ts'
import { NO_INVENTORIES } from '../store/volume-inventories.ts'
import { idsNeeded } from './apply-stack.ts'
import { changeStack } from './change-stack.ts'
import { forecastNodes } from './forecast-nodes.ts'
import { forecast } from './forecast.ts'
import { removeStack } from './remove-stack.ts'

const PLAN_ID_LENGTH = 16

/** The Stacks service of proto/stacks.proto on the leader. Each change of a stack is one transaction. */
export class StackService {
  readonly #store: ObjectStore
  readonly #clock: Clock
  readonly #random: Random
  readonly #leases: RolloutLeases
  readonly #routes = new ServiceRoutes()

  constructor(parts: { readonly store: ObjectStore; readonly clock: Clock; readonly random: Random }) {
    this.#store = parts.store
    this.#clock = parts.clock
    this.#random = parts.random
    this.#leases = new RolloutLeases(parts.clock)
  }

  /** The changes that deploy() would make now. @throws the errors of deploy() */
  plan(request: ChangeStackRequest, inventories = NO_INVENTORIES): ChangeStackResponse {
    checkDeployerScope(request)
    const nowMs = this.#clock.nowMs()
    const ids = this.#newIds(request)
    return this.#store.rehearse(tx => {
      const { changes, base: revision, target } = this.#change(tx, request, ids, nowMs)
      const planId = planIdOf(tx, request, changes)
      const watched = this.#leases.isHeld(request.name) ? { watched: true } : {}
      return {
        planId,
        revision,
        ...forecast(tx, changes, nowMs, inventories),
        ...watched,
        ...(target && { target: { number: target.number, commit: commitOf(target) } }),
      }
    })
  }

  /** Predicts which services would lose tasks if nodes got these specs. */
  forecastNodes(request: ForecastNodesRequest, inventories = NO_INVENTORIES): ForecastNodesResponse {
    return { stranded: this.#store.rehearse(tx => forecastNodes(tx, request, inventories)) }
  }

  /** @throws the errors of applyStack(); `plan-outdated` (failed-precondition). Then nothing is changed. */
  async deploy(request: ChangeStackRequest, signal: Cancellation): Promise<ChangeStackResponse> {
    checkDeployerScope(request)
    const nowMs = this.#clock.nowMs()
    const ids = this.#newIds(request)
    const { name } = request
    return this.#store.update(tx => {
      // A retry of a request that already succeeded. Its list of changes is no longer known.
      if (tx.claim(request.requestId, name) !== undefined)
        return { planId: '', revision: newestRevision(tx, name), changes: [] }
      const { changes } = this.#change(tx, request, ids, nowMs)
      const planId = planIdOf(tx, request, changes)
      if (request.planId !== '' && request.planId !== planId) throw outdated(request, planId)
      const revision = newestRevision(tx, name)
      if (request.watched === true) this.#leases.renew(name, revision)
      return { planId, revision, changes }
    }, signal)
  }

  /** Renews or releases the lease of the client that watches a revision. The outcome that it reports is ignored. */
  async reportRollout({ name, revision, state }: ReportRolloutRequest): Promise<ReportRolloutResponse> {
    const stack = this.#store.view().get('stack', name)
    if (state === 'watching' && stack !== undefined) this.#leases.renew(name, revision)
    else this.#leases.release(name, revision)
    return { replacedBy: replacedBy(stack, revision) }
  }

  async remove(request: RemoveStackRequest, signal: Cancellation): Promise<RemoveStackResponse> {
    checkDeployerScope(request)
    const { name, requestId } = request
    const removed = await this.#store.update(
      (tx): readonly StackChange[] =>
        tx.claim(requestId, name) === undefined ? keepingProtection(tx, this.#routes, () => removeStack(tx, name)) : [],
      signal,
    )
    return { removed }
  }

  #change(
    tx: StoreTx,
    request: ChangeStackRequest,
    ids: readonly string[],
    nowMs: number,
  ): ReturnType<typeof changeStack> {
    const change = (): ReturnType<typeof changeStack> => changeStack(tx, request, idSupplier(ids), nowMs)
    // Skip the check for lost HTTP access control when an older client undoes its failed deployment: that only returns
    // to what was served just before.
    if (request.afterFailure === true) return change()
    return keepingProtection(tx, this.#routes, change, { isRollback: request.content === undefined })
  }

  /** Generates the ids for new objects outside the transaction, because that can run twice. */
  #newIds(request: ChangeStackRequest): readonly string[] {
    return Array.from({ length: idsNeeded(this.#store.view(), request) }, () => createId(this.#random))
  }
}

/** A manual change inherits the origin of the revision before it, but is no longer what that commit says. */
function commitOf(revision: StackRevision): StackCommit | undefined {
  const { commit, origin, isRotation } = revision
  if (revisionCause(revision) === 'outside-change' && isRotation !== true) return undefined
  if (commit !== undefined || !origin?.commit) return commit
  return { id: origin.commit, subject: origin.isModified ? 'with uncommitted changes' : '' }
}

function checkDeployerScope({ name, deployer }: Pick<ChangeStackRequest, 'name' | 'deployer'>): void {
  if (deployer !== undefined) checkInScope(deployer.stacks, name)
}

function idSupplier(ids: readonly string[]): () => string {
  let at = 0
  return () => ids[at++] ?? ''
}

function newestRevision(tx: StoreTx, name: string): number {
  return tx.get('stack', name)?.revisions.at(-1)?.number ?? 0
}

function outdated({ name, planId }: ChangeStackRequest, currentPlanId: string): ShoalError {
  return new ShoalError(
    'failed-precondition',
    'plan-outdated',
    `the plan ${planId} of the stack ${name} no longer holds: the request or the cluster has changed since, and it ` +
      `would do something else now (${currentPlanId}); look at a new plan`,
  )
}

/**
 * An id that stays the same while the request and the objects that it touches do. Keyed with a secret of the cluster:
 * the request contains secrets, which could be guessed from a plain digest.
 */
function planIdOf(view: StoreView, request: ChangeStackRequest, changes: readonly StackChange[]): string {
  const digest = createHmac('sha256', view.cluster()?.rootCa?.joinTokens?.manager ?? '')
  const { name: stack, content, revision, prune } = request
  digest.update(encode('ChangeStackRequest', { name: stack, content, revision, prune }))
  for (const { kind, action, name, before, dataChanged } of changes)
    digest.update(encode('StackChange', { kind, action, name, before, dataChanged }))
  return digest.digest('hex').slice(0, PLAN_ID_LENGTH)
}

/**
 * Tracks the stacks whose rollout a client is watching, so that other clients can wait. Kept only in the leader's
 * memory: the client's next report informs a new leader, and a dead client's lease soon expires.
 */
class RolloutLeases {
  readonly #clock: Clock
  readonly #leases = new Map<string, { readonly revision: number; readonly untilMs: number }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  isHeld(stack: string): boolean {
    return (this.#leases.get(stack)?.untilMs ?? -Infinity) > this.#clock.monotonicMs()
  }

  renew(stack: string, revision: number): void {
    for (const name of this.#leases.keys()) if (!this.isHeld(name)) this.#leases.delete(name)
    if ((this.#leases.get(stack)?.revision ?? 0) > revision) return
    this.#leases.set(stack, { revision, untilMs: this.#clock.monotonicMs() + ROLLOUT_LEASE_MS })
  }

  release(stack: string, revision: number): void {
    if (this.#leases.get(stack)?.revision === revision) this.#leases.delete(stack)
  }
}

/** The newest revision after `number` that a client has deployed; 0: none. */
export function replacedBy(stack: Stack | undefined, number: number): number {
  const newest = stack?.revisions.at(-1)?.number ?? 0
  // The stack was removed and deployed anew.
  if (newest < number) return newest
  return (
    stack?.revisions.findLast(each => each.number > number && revisionCause(each) !== 'outside-change')?.number ?? 0
  )
}
