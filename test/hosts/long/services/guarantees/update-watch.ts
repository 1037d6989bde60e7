/** Watches the updates of the web service: `completed` must mean that all replicas run the new spec. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Service, Task } from '../../../../../src/api/engine/swarm-json.ts'
import type { Cluster } from './cluster.ts'
import type { Journal } from './journal.ts'
import { isGood, versionOf, WEB } from './stack-file.ts'

const POLL_MS = 400

export class UpdateWatch implements AsyncDisposable {
  /** The versions of which a task has run. */
  readonly versionsRun = new Set<string>()
  /** Whether tasks may end for reasons other than an update. */
  isDisturbed = false
  readonly #cluster: Cluster
  readonly #journal: Journal
  readonly #ended: Promise<void>
  readonly #reported = new Set<string>()
  #lastState = ''
  #isOver = false

  constructor(cluster: Cluster, journal: Journal) {
    this.#cluster = cluster
    this.#journal = journal
    this.#ended = this.#watch()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true
    await this.#ended
  }

  async #watch(): Promise<void> {
    for (; !this.#isOver; await sleep(POLL_MS)) {
      // Reads fail while the cluster has no leader.
      const seen = await this.#read().catch(() => undefined)
      if (seen !== undefined) this.#judge(seen.service, seen.tasks)
    }
  }

  /** @returns nothing if the service changed while its tasks were read */
  async #read(): Promise<Readonly<{ service: Service; tasks: readonly Task[] }> | undefined> {
    const service = await this.#cluster.service(WEB)
    const tasks = await this.#cluster.tasks({ service: [WEB] })
    for (const { Spec, Status } of tasks) if (Status?.State === 'running') this.versionsRun.add(versionOf(Spec))
    const { Version } = await this.#cluster.service(WEB)
    return Version?.Index === service.Version?.Index ? { service, tasks } : undefined
  }

  #judge({ Spec, UpdateStatus }: Service, tasks: readonly Task[]): void {
    const version = versionOf(Spec?.TaskTemplate)
    const state = `${UpdateStatus?.State ?? 'no update'} on ${version}`
    const isNew = `${state} ${UpdateStatus?.StartedAt}` !== this.#lastState
    this.#lastState = `${state} ${UpdateStatus?.StartedAt}`
    if (isNew) this.#journal.note(`  web: ${state}: ${UpdateStatus?.Message ?? ''}`)
    if (isNew && UpdateStatus?.State) this.#journal.count(`updates seen ${UpdateStatus.State}`)
    if (isNew && UpdateStatus?.State?.endsWith('paused') === true && isGood(version) && !this.isDisturbed)
      this.#journal.violate('convergence', `web is ${state} without a fault: ${UpdateStatus.Message}`)
    if (UpdateStatus?.State !== 'completed' && UpdateStatus?.State !== 'rollback_completed') return

    const running = tasks.filter(task => task.Status?.State === 'running').length
    const isShort = isNew && !this.isDisturbed && running < (Spec?.Mode?.Replicated?.Replicas ?? 0)
    const isUntrue = isShort || !isGood(version) || tasks.some(task => versionOf(task.Spec) !== version)
    if (!isUntrue || this.#reported.has(this.#lastState)) return
    this.#reported.add(this.#lastState)
    const shown = tasks.map(task => `${task.Slot} ${versionOf(task.Spec)} ${task.Status?.State}`).join(', ')
    this.#journal.violate('status', `web is ${state}, with the tasks ${shown}`)
  }
}
