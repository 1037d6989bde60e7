import { make } from '../../src/api/codec/codec.ts'
import type { AddressCheck, Service, Stack, StackRevision, Task } from '../../src/api/generated/objects.ts'
import { isServerError, meansNotYet } from '../../src/api/swarm/address-report.ts'
import { hasUnfinishedUpdate } from '../../src/api/swarm/update-state.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import { haveSameTasks, lastGoodOf, withFailedAddress, withProvenSpec } from '../../src/api/swarm/last-good.ts'
import { IMAGE_UPDATES, revisionCause, stackOf } from '../../src/api/swarm/stack.ts'
import { isInitializing, isStarted, isTaskHealthy, stateOf } from '../../src/api/swarm/task-state.ts'
import { dataMountsOf } from '../../src/api/swarm/volume/data-mounts.ts'
import { isSameData } from '../../src/base/same-data.ts'
import { contentInUse, hasVersionOf, isSameRevision } from '../control/revision-content.ts'
import {
  blamedService,
  endedRevision,
  failedAddress,
  hasFailedBlamelessly,
  judgeRevision,
  withUpdatedUnproven,
} from '../control/revision-outcome.ts'
import { isMigration } from '../start-order/condition.ts'
import type { ObjectStore, StoreChange, StoreTx, StoreView, StoreWrite } from '../store/object-store.ts'
import { managersWithout } from '../store/outdated-managers.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'
import { revisionState, runningOutcome } from '../store/rollout.ts'
import { nameOf, stackObjects } from '../store/stack-objects.ts'
import { changeStack } from './change-stack.ts'
import { hasAddresses, servicesNamed } from './list-addresses.ts'
import { removeStack } from './remove-stack.ts'
import {
  addRevision,
  areStacksSupported,
  recordExternalChanges,
  OUTSIDE_CHANGE,
  unrecordedChanges,
} from './revisions.ts'
import { rollbackTarget } from './rollback-target.ts'

/**
 * The stock CLI deploys with one call after another. Its deployment counts as complete after this time without changes.
 */
const SETTLE_MS = 5_000
/** Time for a watching client to read the logs of the failed task, which the rollback may remove. */
const ROLLBACK_DELAY_MS = 1_500
const WAIT_POLL_MS = 1_000

const NOTHING: Decision = { writes: [] }

interface Deps {
  readonly store: Pick<ObjectStore, 'rehearse'>
  readonly createId: () => string
}

/**
 * Records the outcomes of stack revisions, rolls failed ones back, adds revisions for changes made outside the stack
 * API (as by Docker's CLI), and deletes stacks without objects. Key: a stack's name.
 */
export class StackReconciler implements Reconciler {
  readonly name = 'stacks'
  readonly #deps: Deps
  readonly #routes = new ServiceRoutes()

  constructor(deps: Deps) {
    this.#deps = deps
  }

  decide(view: StoreView, name: string, nowMs: number): Decision {
    const { services, networks, secrets, configs } = stackObjects(view, name)
    const others = [...networks, ...secrets, ...configs]
    const stack = view.get('stack', name)
    if (services.length + others.length === 0)
      return { writes: stack === undefined ? [] : [{ action: 'remove', kind: 'stack', id: name }] }
    const last = stack?.revisions.at(-1)
    const decision = stack && last && this.#advanceRevision(view, stack, last, nowMs)
    if (decision !== undefined) return decision
    const times = [
      ...services.map(({ rollout, meta }) => rollout?.startedAtMs ?? meta?.updatedAtMs ?? 0),
      ...[...secrets, ...configs].map(({ meta }) => meta?.updatedAtMs ?? 0),
      ...networks.map(({ meta }) => meta?.createdAtMs ?? 0),
    ]
    const settledMs = Math.max(...times) + SETTLE_MS
    const settling = nowMs < settledMs ? { writes: [], wakeAtMs: settledMs } : undefined
    // Comparing all services after the change of each would take quadratic time. Only a recovery cannot wait.
    if (settling !== undefined && !mayRecover(last)) return settling
    const changed = unrecordedChanges(view, name, 'ignore')
    if (changed === undefined) return (stack && last && recovery(view, stack, last, nowMs)) ?? NOTHING
    return settling ?? { writes: [], change: tx => recordExternalChanges(tx, name, 'ignore', nowMs) }
  }

  *keys(view: StoreView): Iterable<string> {
    const names = new Set(view.list('stack').map(({ id }) => id))
    for (const { spec } of view.list('service')) names.add(stackOf(spec?.annotations) ?? '')
    names.delete('')
    yield* names
  }

  *keysOf(change: StoreChange): Iterable<string> {
    if (change.kind === 'stack' && change.action !== 'remove') yield change.object.id
    if (change.kind !== 'service' && change.kind !== 'network' && change.kind !== 'secret' && change.kind !== 'config')
      return
    if (change.kind === 'service' && change.action === 'update' && !hasRelevantChange(change.object, change.old)) return
    if (change.kind === 'network' && change.action === 'update' && isSameData(change.object.spec, change.old?.spec))
      return
    const names = [change.object, change.old].map(object => stackOf(object?.spec?.annotations))
    for (const name of new Set(names)) if (name !== undefined) yield name
  }

  /** Advances the newest revision towards its outcome. @returns undefined if other changes may be recorded now */
  #advanceRevision(view: StoreView, stack: Stack, last: StackRevision, nowMs: number): Decision | undefined {
    const revisions = stack.revisions.map(revision => withUpdatedUnproven(view, revision, nowMs))
    if (revisions.some((revision, at) => revision !== stack.revisions[at])) return write({ ...stack, revisions })
    const adopted = adopt(view, stack, last, nowMs)
    if (adopted !== undefined) return adopted
    if (revisionState(stack, last) !== 'running')
      return last.onFailure && this.#applyFailurePolicy(view, stack, last, nowMs)
    const verdict = judgeRevision(view, stack.id, last)
    const check = verdict.state === 'succeeded' ? this.#openAddressCheck(view, stack.id, last) : undefined
    // AddressObserver takes it from here, and stores a report.
    if (check !== undefined)
      return check.isDue ? NOTHING : withNewest(stack, { ...last, addressCheck: { ...check, isDue: true } })
    if (verdict.state !== 'running') {
      const ended = withImageUpdatePolicy(view, endedRevision(view, last, verdict, nowMs))
      return { writes: [...withNewest(stack, ended).writes, ...lastGoodWrites(view, stack.id, ended)] }
    }
    // Record no outside change, such as scaling, during a deployment: a new revision would cancel its rollback.
    return revisionCause(last) === 'outside-change' && last.onFailure === undefined ? undefined : NOTHING
  }

  /** The revision's check, if it has addresses to check and no final report. */
  #openAddressCheck(view: StoreView, name: string, { addressCheck }: StackRevision): AddressCheck | undefined {
    if (addressCheck === undefined || addressCheck.report?.isFinal === true) return undefined
    const services = servicesNamed(view, name, addressCheck.services)
    return services.some(each => hasAddresses(view, each, this.#routes)) ? addressCheck : undefined
  }

  /** Carries out the failure policy of a failed revision, or notes why not. */
  #applyFailurePolicy(view: StoreView, stack: Stack, failed: StackRevision, nowMs: number): Decision {
    const { onFailure: { removesNewStack = false, deployerStacks = [] } = {}, ...withoutPolicy } = failed
    const giveUp = (rollbackNote?: string): Decision => withNewest(stack, { ...withoutPolicy, rollbackNote })
    if (hasFailedBlamelessly(failed)) return giveUp('a rollback cannot help')
    const { service: slow = '', status } = failedAddress(failed) ?? {}
    if (meansNotYet(status) && dataMountsOf(view.findByName('service', slow)?.spec?.task?.container).length > 0)
      return giveUp(`${slow} may still be upgrading its data. To go back anyway: shoal stack rollback ${stack.id}`)
    const removes = removesNewStack && failed.number === 1
    if (!removes && rollbackTarget(stack) === undefined) return giveUp()
    // `docker stack rm` removes one service after another, and a rollback would bring them back.
    const removed = failed.services.map(spec => nameOf({ spec })).find(name => !view.findByName('service', name))
    if (removed !== undefined) return giveUp(`the service ${removed} was removed`)
    const dueMs = (failed.outcome?.endedAtMs ?? 0) + ROLLBACK_DELAY_MS
    if (nowMs < dueMs) return { writes: [], wakeAtMs: dueMs }
    const deployer = deployerStacks.length === 0 ? undefined : { stacks: deployerStacks }
    const request = make('ChangeStackRequest', { name: stack.id, client: failed.client, afterFailure: true, deployer })
    const change = (tx: StoreTx): void =>
      void (removes ? removeStack(tx, stack.id) : changeStack(tx, request, this.#deps.createId, nowMs))
    const rehearsal = orReason(() =>
      this.#deps.store.rehearse(tx => {
        change(tx)
        return { awaited: awaitedWork(view, tx, stack.id) }
      }),
    )
    if (typeof rehearsal === 'string') return giveUp(rehearsal)
    if (rehearsal.awaited === undefined) return { writes: [], change }
    const isNews = rehearsal.awaited !== failed.rollbackNote
    return isNews
      ? withNewest(stack, { ...failed, rollbackNote: rehearsal.awaited })
      : { writes: [], wakeAtMs: nowMs + WAIT_POLL_MS }
  }
}

/**
 * Has an automatic image update rolled back if its address has failed it; if its tasks fail, its service rolls back by
 * itself. An older leader would undo the deployment before it too.
 */
function withImageUpdatePolicy(view: StoreView, ended: StackRevision): StackRevision {
  const isUpdate = ended.client === IMAGE_UPDATES && ended.rollbackTo === undefined
  return isUpdate && ended.outcome?.cause === 'address' && managersWithout(view, 'image-update-rollbacks').length === 0
    ? { ...ended, onFailure: { removesNewStack: false, deployerStacks: [] } }
    : ended
}

/** Stores on the services what the check of their addresses says of their versions, for rollbacks to read. */
function lastGoodWrites(view: StoreView, name: string, ended: StackRevision): readonly StoreWrite[] {
  const { services = [], report } = ended.addressCheck ?? {}
  const blamed = failedAddress(ended) && blamedService(ended)
  const hasAnswered = (service: Service): boolean =>
    ended.outcome?.state === 'succeeded' &&
    report?.addresses.some(
      each => each.service === nameOf(service) && each.seen?.state !== 'unchecked' && !isServerError(each.seen),
    ) === true
  return servicesNamed(view, name, services).flatMap(service => {
    const hasRecovered = service.lastGood?.hasAddressFailed === true && hasAnswered(service)
    const object = nameOf(service) === blamed ? withFailedAddress(service) : hasRecovered && withProvenSpec(service)
    return object ? ({ action: 'update', kind: 'service', object } as const) : []
  })
}

/** The work that a rollback would cut short, as text that follows "waiting for". */
function awaitedWork(view: StoreView, after: StoreView, name: string): string | undefined {
  for (const service of stackObjects(view, name).services) {
    const tasks = view.tasksOfService(service.id)
    if (tasks.some(isStarted) && isMigration(view, service)) return `the job ${nameOf(service)} to end`
    if (tasks.some(isInitializing) && !haveSameTasks(service.spec, after.get('service', service.id)?.spec))
      return `${nameOf(service)} to finish initialising`
  }
  return undefined
}

/** Starts tracking a revision that an older manager left unfinished. Any rollback stays up to its client. */
function adopt(view: StoreView, stack: Stack, last: StackRevision, nowMs: number): Decision | undefined {
  // Older managers set only flags. `unapproved`: failed or superseded. `unconfirmed`: watched, and not yet succeeded.
  if (last.outcome !== undefined || last.unapproved === true) return undefined
  const services = stackObjects(view, stack.id).services.filter(service => hasVersionOf(view, last, service))
  if (last.unconfirmed !== true && !services.some(hasUnfinishedUpdate)) return undefined
  const works = (task: Task): boolean => isTaskHealthy(task) || stateOf(task) === 'complete'
  const down = services.filter(({ id, rollout }) => rollout === undefined && !view.tasksOfService(id).some(works))
  const rollout = runningOutcome(view, nowMs)
  const { writes } = withNewest(stack, { ...last, outcome: rollout, awaited: services.map(nameOf) })
  return {
    writes: [
      ...writes,
      ...down.map(each => ({ action: 'update', kind: 'service', object: { ...each, rollout } }) as const),
    ],
  }
}

function mayRecover(last: StackRevision | undefined): boolean {
  return last?.outcome !== undefined && !['running', 'succeeded'].includes(last.outcome.state)
}

/** Adds a revision when a failed one's services start after all, as after a resume. The failed one stays failed. */
function recovery(view: StoreView, stack: Stack, last: StackRevision, nowMs: number): Decision | undefined {
  const { id: name } = stack
  if (!mayRecover(last) || !areStacksSupported(view)) return undefined
  if (judgeRevision(view, name, last).state !== 'succeeded' || !isSameRevision(last, contentInUse(view, name)))
    return undefined
  const { file, commit, awaited, addressCheck } = last
  const note = { ...OUTSIDE_CHANGE, file, commit, awaited, ...(addressCheck && { addressCheck }) }
  return { writes: [], change: tx => addRevision(tx, name, note, last, nowMs) }
}

function withNewest(stack: Stack, revision: StackRevision): Decision {
  return write({ ...stack, revisions: stack.revisions.with(-1, revision) })
}

function write(object: Stack): Decision {
  return { writes: [{ action: 'update', kind: 'stack', object }] }
}

/**
 * Whether a service's change can affect its stack's revision, as a restart for a dependency's update
 * (`followedUntilMs`) can. The progress of an update and allocated addresses do not count.
 */
function hasRelevantChange(service: Service, old: Service | undefined): boolean {
  const facts = (each: Service | undefined): unknown => [
    ...[each?.specVersion, each?.spec?.replicated, each?.updateStatus?.state],
    ...[each?.rollout, each?.followedUntilMs, each && lastGoodOf(each) === undefined],
  ]
  return !isSameData(facts(service), facts(old))
}
