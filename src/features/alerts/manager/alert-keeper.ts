import type { AlertNews } from '../../../api/generated/alerts.ts'
import { createId } from '../../../base/ids.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { bundleNews, createMessage, enqueue, messageChannels, originOf } from './outbox.ts'
import { ALERT, reviewAlerts, type Step } from './review-alerts.ts'
import { withTaskOutput } from './task-output.ts'

export const LOOK_MS = 5_000
/** News wait for the next look, so that those of one event meet. */
const GATHER_MS = 4_000
/** After so many messages within the window, news come as one digest, which waits longer unless it is critical. */
const STORM = { messages: 12, windowMs: 10 * 60_000, gatherMs: 60_000 }

/** Turns the leader's troubles into alerts and messages, both in one write. Without a channel it writes nothing. */
export class AlertKeeper implements LeaderService {
  readonly #parts: FeatureParts
  readonly #onMessages: () => void
  readonly #group: TaskGroup
  #newsSinceMs: number | undefined
  #toldAtMs: readonly number[] = []

  constructor(parts: FeatureParts, onMessages: () => void) {
    this.#parts = parts
    this.#onMessages = onMessages
    this.#group = new TaskGroup(parts.logger)
  }

  start(): void {
    const { clock, logger } = this.#parts
    this.#group.run('alerts', async signal => {
      for (;;) {
        await clock.sleep(LOOK_MS, signal)
        try {
          await this.#look(signal)
        } catch (err) {
          signal.throwIfAborted()
          logger.warn('cannot store alerts, will try again', { err })
        }
      }
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  async #look(signal: AbortSignal): Promise<void> {
    const { store, clock, random, troubles, nodeId } = this.#parts
    if (troubles === undefined || messageChannels(store.view()).length === 0) return
    const [list, nowMs] = [troubles.list(), clock.nowMs()]
    const isOutdated = ({ news }: Step): boolean =>
      news?.trouble !== undefined && news.change !== 'resolved' && troubles.isEnding(news.trouble.id)
    const review = (view: StoreView): readonly Step[] =>
      reviewAlerts(view, list, nowMs, id => troubles.isFound(id)).filter(step => !isOutdated(step))
    const all = review(store.view())
    const news = all.flatMap(step => step.news ?? [])
    const isTime = this.#isTimeToTell(news)
    const steps = all
      .filter(step => isTime || step.news === undefined)
      .map(step => ({ ...step, name: step.name ?? createId(random) }))
    if (steps.length === 0) return
    const origin = originOf(store.view(), nodeId)
    const bundles = isTime ? await this.#bundle(news, signal) : []
    const messages = bundles.map(bundle => createMessage(createId(random), nowMs, origin, bundle))
    await store.update(tx => {
      // The last channel may have gone meanwhile, or a write with an unknown outcome may have arrived.
      if (messageChannels(tx).length === 0 || review(tx).length !== all.length) return
      for (const step of steps) apply(tx, step)
      for (const message of messages) enqueue(tx, message)
    }, signal)
    if (messages.length === 0) return
    this.#newsSinceMs = undefined
    this.#toldAtMs = [...this.#toldAtMs, ...messages.map(() => clock.monotonicMs())].slice(-STORM.messages)
    this.#onMessages()
  }

  #isTimeToTell(news: readonly AlertNews[]): boolean {
    const nowMs = this.#parts.clock.monotonicMs()
    this.#newsSinceMs = news.length > 0 ? (this.#newsSinceMs ?? nowMs) : undefined
    const isUrgent = news.some(({ change, trouble }) => change !== 'resolved' && trouble?.severity === 'critical')
    return nowMs - (this.#newsSinceMs ?? nowMs) >= (this.#isStorm() && !isUrgent ? STORM.gatherMs : GATHER_MS)
  }

  #isStorm(): boolean {
    const [oldestMs = 0] = this.#toldAtMs
    return this.#toldAtMs.length >= STORM.messages && this.#parts.clock.monotonicMs() - oldestMs < STORM.windowMs
  }

  async #bundle(news: readonly AlertNews[], signal: AbortSignal): Promise<readonly (readonly AlertNews[])[]> {
    const wantsLogs = messageChannels(this.#parts.store.view()).some(({ value }) => value.wantsLogs)
    return Promise.all(
      bundleNews(news, this.#isStorm()).map(async bundle =>
        Promise.all(bundle.map(one => withTaskOutput(this.#parts, one, wantsLogs && bundle.length === 1, signal))),
      ),
    )
  }
}

function apply(tx: StoreTx, { name, alert }: Step & { readonly name: string }): void {
  if (alert === undefined) ALERT.remove(tx, name)
  else ALERT.put(tx, name, alert)
}
