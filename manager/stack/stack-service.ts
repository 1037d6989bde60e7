import type { ForecastNodesRequest, ForecastNodesResponse } from '../../src/api/generated/control.ts'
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
import type { Cancellation } from '../../src/base/async/abort.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { createId } from '../../src/base/ids.ts'
import type { Random } from '../../src/base/random.ts'
import { keepingProtection } from '../control/keep-protection.ts'
import type { ObjectStore, StoreTx } from '../store/object-store.ts'
import { NO_INVENTORIES } from '../store/volume-inventories.ts'
import { idsNeeded } from './apply-stack.ts'
import { changeStack } from './change-stack.ts'
import { forecastNodes } from './forecast-nodes.ts'
import { forecast } from './forecast.ts'
import { planIdOf } from './plan-id.ts'
import { removeStack } from './remove-stack.ts'
import { replacedBy, RolloutLeases } from './rollouts.ts'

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
    checkStack(request)
    const nowMs = this.#clock.nowMs()
    const ids = this.#newIds(request)
    return this.#store.rehearse(tx => {
      const { changes, base: revision } = this.#change(tx, request, ids, nowMs)
      const planId = planIdOf(tx, request, changes)
      const watched = this.#leases.isHeld(request.name) ? { watched: true } : {}
      return { planId, revision, ...forecast(tx, changes, nowMs, inventories), ...watched }
    })
  }

  /** Predicts which services would lose tasks if nodes got these specs. */
  forecastNodes(request: ForecastNodesRequest, inventories = NO_INVENTORIES): ForecastNodesResponse {
    return { stranded: this.#store.rehearse(tx => forecastNodes(tx, request, inventories)) }
  }

  /** @throws the errors of applyStack(); `plan-outdated` (failed-precondition). Then nothing is changed. */
  async deploy(request: ChangeStackRequest, signal: Cancellation): Promise<ChangeStackResponse> {
    checkStack(request)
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
    checkStack(request)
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
    // Older clients undo a failed deployment themselves, which returns to what was served just before.
    if (request.afterFailure === true) return change()
    return keepingProtection(tx, this.#routes, change, { isRollback: request.content === undefined })
  }

  /** Created outside the transaction, which can run twice. */
  #newIds(request: ChangeStackRequest): readonly string[] {
    return Array.from({ length: idsNeeded(this.#store.view(), request) }, () => createId(this.#random))
  }
}

function checkStack({ name, deployer }: Pick<ChangeStackRequest, 'name' | 'deployer'>): void {
  if (deployer !== undefined) checkInScope(deployer.stacks, name)
}

function idSupplier(ids: readonly string[]): () => string {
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
