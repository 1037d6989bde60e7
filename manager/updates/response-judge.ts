import { isDeepStrictEqual } from 'node:util'
import { checksResponses } from '../../src/api/swarm/checked-update.ts'
import { hasHttpIngress, isIngressNode } from '../../src/api/swarm/http/ingress-settings.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { ResponseVerdict, Service, Task } from '../../src/api/generated/objects.ts'
import { hasFailedByItself, isTaskDesired } from '../../src/api/swarm/task-state.ts'
import type { TaskResponses } from '../../src/api/generated/updates.ts'
import { poll } from '../../src/base/async/poll.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { WorkQueue } from '../../src/base/async/work-queue.ts'
import type { FeatureParts, LeaderService } from '../feature/feature.ts'
import { isTaskDirty } from '../orchestrator/task-dirty.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { judgeUpdate, type Doubt, type Evidence } from './judge-update.ts'
import { ResponseBoard } from './response-board.ts'

const LOOK_MS = 250
/** Time for the nodes to find a new leader, and to report to it. */
const TAKE_OVER_MS = 10_000
const NO_VERDICT: ResponseVerdict = { failing: [], doubted: 0, isOldFailing: false, isAccepted: false }

/** Writes its verdicts into the status of running updates. It sleeps while no node reports and no verdict is open. */
export class ResponseJudge implements LeaderService {
  readonly #parts: Pick<FeatureParts, 'store' | 'clock' | 'logger'>
  readonly #group: TaskGroup
  readonly #board = new ResponseBoard()
  readonly #routes = new ServiceRoutes()
  readonly #reported = new WorkQueue<'report'>()
  /** By service id, then by task id. */
  #doubts = new Map<string, ReadonlyMap<string, Doubt>>()

  constructor(parts: Pick<FeatureParts, 'store' | 'clock' | 'logger'>) {
    this.#parts = parts
    this.#group = new TaskGroup(parts.logger)
  }

  take(nodeId: string, tasks: readonly TaskResponses[]): void {
    const view = this.#parts.store.view()
    const node = view.get('node', nodeId)
    if (node === undefined || !isIngressNode(view.cluster(), node)) return
    this.#board.put(nodeId, tasks, this.#parts.clock.monotonicMs())
    this.#reported.add('report')
  }

  start(): void {
    const { store, clock } = this.#parts
    // Queued before the orchestrator's first decision, which might complete an update that nobody has watched.
    const hasUpdates = this.#checked(store.view()).length > 0
    const takenOver = hasUpdates ? this.#write(tx => this.#doubtAll(tx)) : undefined
    this.#group.run('judge updates by their responses', async signal => {
      await takenOver
      if (hasUpdates) await clock.sleep(TAKE_OVER_MS, signal)
      for (;;) {
        await poll(async () => !(await this.#look()), { clock, intervalMs: LOOK_MS, signal })
        await this.#reported.ready(signal)
        this.#reported.take()
      }
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  /** @returns whether an update is still to be watched */
  async #look(): Promise<boolean> {
    const { store, clock } = this.#parts
    const view = store.view()
    const services = this.#checked(view)
    if (services.length === 0) this.#board.clear()
    const responses = this.#board.read(clock.monotonicMs())
    const judged = services.map(service => {
      const doubts = this.#doubts.get(service.id) ?? new Map<string, Doubt>()
      return {
        service,
        ...judgeUpdate({ service, ...versionsOf(view, service, responses), responses, doubts, nowMs: clock.nowMs() }),
      }
    })
    this.#doubts = new Map(judged.map(({ service, doubts }) => [service.id, doubts]))
    const news = judged.filter(
      ({ service, verdict }) => !isDeepStrictEqual(service.updateStatus?.responses ?? NO_VERDICT, verdict),
    )
    if (news.length > 0)
      await this.#write(tx => {
        for (const { service, verdict } of news) this.#put(tx, service, verdict)
      })
    return services.length > 0
  }

  #checked(view: StoreView): readonly Service[] {
    const cluster = view.cluster()
    if (!hasHttpIngress(cluster)) return []
    return view
      .list('service')
      .filter(
        each => each.updateStatus?.state === 'updating' && checksResponses(each, this.#routes.served(each, cluster)),
      )
  }

  #doubtAll(tx: StoreTx): void {
    for (const service of this.#checked(tx)) {
      const { responses = NO_VERDICT, dirtySlotsTotal = 0 } = service.updateStatus ?? {}
      this.#put(tx, service, { ...responses, doubted: dirtySlotsTotal })
    }
  }

  /** Unless the update that was judged is over. */
  #put(tx: StoreTx, judged: Service, responses: ResponseVerdict): void {
    const service = tx.get('service', judged.id)
    const status = service?.updateStatus
    if (service === undefined || status?.state !== 'updating' || status.responses?.isAccepted === true) return
    if (status.startedAtMs === judged.updateStatus?.startedAtMs)
      tx.update('service', { ...service, updateStatus: { ...status, responses } })
  }

  /** A write that fails is made again by the next look. */
  async #write(change: (tx: StoreTx) => void): Promise<void> {
    await this.#parts.store
      .update(change, this.#group.signal)
      .catch((err: unknown) => this.#parts.logger.debug('a verdict on an update is not stored', { err }))
  }
}

/** Only tasks that tell something. A version that was rolled back a moment ago is not the old one. */
function versionsOf(
  view: StoreView,
  service: Service,
  responses: Evidence['responses'],
): Pick<Evidence, 'fresh' | 'old'> {
  const tasks = view.tasksOfService(service.id)
  const startedAtMs = service.updateStatus?.startedAtMs
  const replaced = tasks.flatMap(({ restart }) =>
    restart?.byUpdate === true && restart.updateStartedAtMs === startedAtMs
      ? (view.get('task', restart.predecessorId) ?? [])
      : [],
  )
  const versions = new Set([...tasks.filter(isTaskDesired), ...replaced].map(({ specVersion }) => specVersion))
  const telling = tasks.filter(
    task => versions.has(task.specVersion) && (responses.has(task.annotations?.name ?? '') || hasFailedByItself(task)),
  )
  const old = new Set(telling.filter(task => isTaskDirty(service, task, view.get('node', task.nodeId))))
  // Tasks that a drain or scaling has made since have the new version too.
  const isNew = (task: Task): boolean =>
    task.restart?.byUpdate === true || (task.meta?.createdAtMs ?? 0) >= (startedAtMs ?? 0)
  return { fresh: telling.filter(task => !old.has(task) && isNew(task)), old: [...old] }
}
