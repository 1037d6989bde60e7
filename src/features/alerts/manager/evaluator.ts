import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { decode, make } from '../../../api/codec/codec.ts'
import type { Task } from '../../../api/generated/objects.ts'
import { maskSecrets, secretValues } from '../../../api/engine/mask-secrets.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { createId } from '../../../base/ids.ts'
import { plainOutput } from '../../../base/text/printable.ts'
import type { Notification } from '../model.ts'
import { createMessage, enqueue, groupNotifications, hostnameOf, nonHeartbeatChannels } from './outbox.ts'
import { ALERT, computeTransitions, type Transition } from './transitions.ts'

export const POLL_INTERVAL_MS = 5_000
/** Delay before sending, so that alerts with one cause are grouped into one message. */
const GROUP_WAIT_MS = 4_000
/**
 * Rate limit: after this many messages within the window, notifications are sent as one digest, which is delayed longer
 * unless it has a critical alert.
 */
const DIGEST_MODE_THRESHOLD = { messages: 12, windowMs: 10 * 60_000, groupWaitMs: 60_000 }
const LOG_LINES_MAX = 10
const LINE_LENGTH_MAX = 300
/** Timeout for fetching a task's logs from its node. The alert is then sent without waiting for more. */
const LOG_FETCH_TIMEOUT_MS = 3_000

/**
 * Periodically turns the cluster's troubles into alerts and queued messages, both in one transaction. Writes nothing
 * while no channel is configured.
 */
export class AlertEvaluator implements LeaderService {
  readonly #deps: FeatureParts
  readonly #onMessages: () => void
  readonly #group: TaskGroup
  #pendingSinceMs: number | undefined
  #recentSendsMs: readonly number[] = []

  constructor(deps: FeatureParts, onMessages: () => void) {
    this.#deps = deps
    this.#onMessages = onMessages
    this.#group = new TaskGroup(deps.logger)
  }

  start(): void {
    const { clock, logger } = this.#deps
    this.#group.run('alerts', async signal => {
      for (;;) {
        await clock.sleep(POLL_INTERVAL_MS, signal)
        try {
          await this.#evaluate(signal)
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

  async #evaluate(signal: AbortSignal): Promise<void> {
    const { store, clock, random, troubles, nodeId } = this.#deps
    if (troubles === undefined || nonHeartbeatChannels(store.view()).length === 0) return
    const [list, nowMs] = [troubles.list(), clock.nowMs()]
    const isOutdated = ({ news }: Transition): boolean =>
      news?.trouble !== undefined && news.change !== 'resolved' && troubles.isEnding(news.trouble.id)
    const compute = (view: StoreView): readonly Transition[] =>
      computeTransitions(view, list, nowMs, id => troubles.isFound(id)).filter(transition => !isOutdated(transition))
    const all = compute(store.view())
    const news = all.flatMap(transition => transition.news ?? [])
    const shouldSend = this.#isGroupWaitOver(news)
    const transitions = all
      .filter(transition => shouldSend || transition.news === undefined)
      .map(transition => ({ ...transition, name: transition.name ?? createId(random) }))
    if (transitions.length === 0) return
    const origin = hostnameOf(store.view(), nodeId)
    const groups = shouldSend ? await this.#buildGroups(news, signal) : []
    const messages = groups.map(group => createMessage(createId(random), nowMs, origin, group))
    await store.update(tx => {
      // Check again: the last channel may have been removed, or an earlier write with unknown outcome may have
      // committed.
      if (nonHeartbeatChannels(tx).length === 0 || compute(tx).length !== all.length) return
      for (const transition of transitions) applyTransition(tx, transition)
      for (const message of messages) enqueue(tx, message)
    }, signal)
    if (messages.length === 0) return
    this.#pendingSinceMs = undefined
    this.#recentSendsMs = [...this.#recentSendsMs, ...messages.map(() => clock.monotonicMs())].slice(
      -DIGEST_MODE_THRESHOLD.messages,
    )
    this.#onMessages()
  }

  #isGroupWaitOver(news: readonly Notification[]): boolean {
    const nowMs = this.#deps.clock.monotonicMs()
    this.#pendingSinceMs = news.length > 0 ? (this.#pendingSinceMs ?? nowMs) : undefined
    const isUrgent = news.some(({ change, trouble }) => change !== 'resolved' && trouble?.severity === 'critical')
    return (
      nowMs - (this.#pendingSinceMs ?? nowMs) >=
      (this.#isStorm() && !isUrgent ? DIGEST_MODE_THRESHOLD.groupWaitMs : GROUP_WAIT_MS)
    )
  }

  #isStorm(): boolean {
    const [oldestMs = 0] = this.#recentSendsMs
    return (
      this.#recentSendsMs.length >= DIGEST_MODE_THRESHOLD.messages &&
      this.#deps.clock.monotonicMs() - oldestMs < DIGEST_MODE_THRESHOLD.windowMs
    )
  }

  async #buildGroups(
    news: readonly Notification[],
    signal: AbortSignal,
  ): Promise<readonly (readonly Notification[])[]> {
    const wantsLogs = nonHeartbeatChannels(this.#deps.store.view()).some(({ value }) => value.wantsLogs)
    return Promise.all(
      groupNotifications(news, this.#isStorm()).map(async group =>
        Promise.all(
          group.map(notification =>
            withMaskedCauseAndLogs(this.#deps, notification, wantsLogs && group.length === 1, signal),
          ),
        ),
      ),
    )
  }
}

function applyTransition(tx: StoreTx, { name, alert }: Transition & { readonly name: string }): void {
  if (alert === undefined) ALERT.remove(tx, name)
  else ALERT.put(tx, name, alert)
}

type TaskOutputDeps = Pick<FeatureParts, 'store' | 'clock' | 'logger' | 'readLogs'>

/** Masks the failed task's secrets in a notification's cause, and optionally adds the task's last log lines. */
async function withMaskedCauseAndLogs(
  deps: TaskOutputDeps,
  news: Notification,
  wantsLogs: boolean,
  signal: AbortSignal,
): Promise<Notification> {
  const { trouble } = news
  // Resolutions and title-only digest entries contain no task output.
  if (trouble === undefined || trouble.cause === '' || news.change === 'resolved') return news
  const view = deps.store.view()
  const task = view.get('task', trouble.taskId)
  const secrets = task === undefined ? [] : secretValuesOfTask(view, task)
  const lines = task !== undefined && wantsLogs ? await fetchLastLogLines(deps, task.id, signal) : []
  return {
    ...news,
    trouble: { ...trouble, cause: maskSecrets(trouble.cause, secrets) },
    // Mask before truncating, or the start of a secret could be left unmasked.
    logLines: lines.map(line => maskSecrets(plainOutput(line), secrets).slice(0, LINE_LENGTH_MAX)),
  }
}

function secretValuesOfTask(view: StoreView, { spec }: Task): readonly string[] {
  const { secrets = [], env = [] } = spec?.container ?? {}
  return secretValues(
    secrets.map(({ secretId }) => view.get('secret', secretId)?.spec?.data),
    env,
  )
}

async function fetchLastLogLines(
  { readLogs, clock, logger }: TaskOutputDeps,
  taskId: string,
  signal: AbortSignal,
): Promise<string[]> {
  const lines: string[] = []
  const timeout = new AbortController()
  const timer = clock.after(LOG_FETCH_TIMEOUT_MS, () => timeout.abort())
  const request = make('SubscribeLogsRequest', {
    selector: { taskIds: [taskId] },
    options: { streams: ['stdout', 'stderr'], tail: LOG_LINES_MAX },
  })
  try {
    for await (const batch of readLogs?.(request, AbortSignal.any([signal, timeout.signal])) ?? [])
      for (const { data } of decode('SubscribeLogsMessage', batch).messages) lines.push(new TextDecoder().decode(data))
  } catch (err) {
    signal.throwIfAborted()
    logger.info('cannot fetch log lines for an alert', { task: taskId, err })
  } finally {
    timer.cancel()
  }
  return lines.slice(-LOG_LINES_MAX)
}
