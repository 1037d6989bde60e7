import { passOnLogs } from '../../src/api/codec/log-batch.ts'
import type { PublishLogsResponse, SubscribeLogsRequest, SubscriptionMessage } from '../../src/api/generated/logs.ts'
import { Channel } from '../../src/base/async/channel.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { createId } from '../../src/base/ids.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Random } from '../../src/base/random.ts'
import type { RpcContext } from '../../src/base/rpc.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { callerOf } from '../feature/rpc.ts'
import { followStore } from '../store/follow-store.ts'
import type { ObjectStore, StoreCommit } from '../store/object-store.ts'
import { RECONNECT_MS } from '../store/node-status.ts'
import { LogSubscription } from './log-subscription.ts'

/** Subscriptions queued for one node: more than users have open at once. */
const MESSAGES_PER_LISTENER_MAX = 1_000
const SUBSCRIPTIONS_MAX = 500
/** Wait for a node that is not down but does not listen: it registers again, as after a new plugin. */
const LISTENER_WAIT_MS = 3_000

/** Dependencies of LogBroker. */
export interface LogBrokerComponents {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/**
 * Connects clients of service logs with the nodes that run the tasks: a client subscribes, the nodes publish, and
 * nothing is stored. Lives for one leadership, at whose end the streams end.
 */
export class LogBroker implements AsyncDisposable {
  readonly #deps: LogBrokerComponents
  readonly #subscriptions = new Map<string, LogSubscription>()
  readonly #listeners = new Map<string, Channel<SubscriptionMessage>>()
  readonly #group: TaskGroup
  readonly #reconnectEndMs: number

  constructor(components: LogBrokerComponents) {
    this.#deps = components
    this.#group = new TaskGroup(components.logger)
    this.#reconnectEndMs = components.clock.monotonicMs() + RECONNECT_MS
  }

  /** Call once. */
  start(): void {
    this.#group.run('log broker watch', signal => followStore(this.#deps, commit => this.#observe(commit), signal))
  }

  /**
   * Streams the logs of the selector, as encoded SubscribeLogsMessages, until all nodes have finished or, with follow,
   * until the client leaves.
   * @throws ShoalError `invalid-log-request`
   */
  async *subscribe(request: SubscribeLogsRequest, context: RpcContext): AsyncIterable<Uint8Array> {
    context.signal.throwIfAborted()
    const subscription = this.#open(request)
    const onAbort = (): void => subscription.pipe.close()
    context.signal.addEventListener('abort', onAbort, { once: true })
    try {
      this.#awaitListeners(subscription)
      for (const nodeId of subscription.nodesOf(this.#deps.store.view())) {
        if (this.#mayReturn(nodeId) && !subscription.isFollowing && !this.#listeners.has(nodeId))
          subscription.expected.add(nodeId)
        else this.#ask(subscription, nodeId)
      }
      await subscription.endIfDone()
      yield* subscription.pipe.read()
    } finally {
      context.signal.removeEventListener('abort', onAbort)
      this.#close(subscription)
    }
  }

  /** Streams the subscriptions for the calling node. A new call replaces the node's previous one. */
  async *listen(context: RpcContext): AsyncIterable<SubscriptionMessage> {
    const nodeId = callerOf(context)
    context.signal.throwIfAborted()
    this.#listeners.get(nodeId)?.close()
    if (this.#listeners.has(nodeId)) void this.#lose(nodeId)
    const channel = new Channel<SubscriptionMessage>(MESSAGES_PER_LISTENER_MAX)
    const onAbort = (): void => channel.close()
    this.#listeners.set(nodeId, channel)
    context.signal.addEventListener('abort', onAbort, { once: true })
    for (const subscription of this.#subscriptions.values()) {
      const wanted = subscription.isFollowing ? subscription.nodesOf(this.#deps.store.view()) : subscription.expected
      if (wanted.has(nodeId)) this.#ask(subscription, nodeId)
    }
    try {
      yield* channel
    } finally {
      context.signal.removeEventListener('abort', onAbort)
      if (this.#listeners.get(nodeId) === channel) await this.#lose(nodeId)
    }
  }

  /**
   * Passes a node's logs on to the client, and waits while the client is slow.
   * @param messages encoded PublishLogsMessages
   * @throws ShoalError `log-not-own` (permission-denied), `no-such-subscription` (not-found)
   */
  async publish(messages: AsyncIterable<Uint8Array>, context: RpcContext): Promise<PublishLogsResponse> {
    const nodeId = callerOf(context)
    let subscription: LogSubscription | undefined
    try {
      for await (const message of messages) {
        const { subscriptionId, batch, nodeIds, done, error } = passOnLogs(message)
        subscription = this.#subscriptions.get(subscriptionId)
        if (subscription === undefined)
          throw new ShoalError('not-found', 'no-such-subscription', `log subscription ${subscriptionId} is closed`)
        if ([...nodeIds].some(id => id !== nodeId)) {
          throw new ShoalError('permission-denied', 'log-not-own', `node ${nodeId} published logs of another node`)
        }
        if (!subscription.accept(nodeId)) break
        await subscription.publish(batch)
        if (done) subscription.answered(nodeId, error)
      }
    } finally {
      // The stream may have ended without `done`: the subscription must not wait for this node.
      subscription?.answered(nodeId, `node ${nodeId} disconnected unexpectedly`)
      await subscription?.endIfDone()
    }
    return {}
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const subscription of this.#subscriptions.values()) subscription.pipe.close()
    for (const listener of this.#listeners.values()) listener.close()
    this.#listeners.clear()
    await this.#group[Symbol.asyncDispose]()
  }

  #open({ selector, options }: SubscribeLogsRequest): LogSubscription {
    if (
      selector === undefined ||
      selector.serviceIds.length + selector.nodeIds.length + selector.taskIds.length === 0
    ) {
      throw new ShoalError('invalid-argument', 'invalid-log-request', 'log selector must be provided')
    }
    if (options === undefined || options.streams.length === 0) {
      throw new ShoalError(
        'invalid-argument',
        'invalid-log-request',
        'Bad parameters: you must choose at least one stream',
      )
    }
    if (this.#subscriptions.size >= SUBSCRIPTIONS_MAX) {
      throw new ShoalError(
        'resource-exhausted',
        'too-many-log-streams',
        `${SUBSCRIPTIONS_MAX} log streams are open; close some of them`,
      )
    }
    const subscription = new LogSubscription(createId(this.#deps.random), selector, options)
    this.#subscriptions.set(subscription.id, subscription)
    return subscription
  }

  #mayReturn(nodeId: string): boolean {
    return (this.#deps.store.view().get('node', nodeId)?.status?.state ?? 'down') !== 'down'
  }

  /** Gives the expected nodes time to listen, and then reports those that do not. */
  #awaitListeners(subscription: LogSubscription): void {
    const { clock } = this.#deps
    subscription.timer?.cancel()
    subscription.timer = clock.after(Math.max(LISTENER_WAIT_MS, this.#reconnectEndMs - clock.monotonicMs()), () => {
      for (const nodeId of subscription.expected) this.#ask(subscription, nodeId)
      void subscription.endIfDone()
    })
  }

  #ask(subscription: LogSubscription, nodeId: string): void {
    const listener = this.#listeners.get(nodeId)
    if (listener === undefined && subscription.isFollowing) return
    if (!subscription.ask(nodeId)) return
    if (listener?.push(subscription.message()) !== true)
      subscription.answered(nodeId, `node ${nodeId} is not available`)
  }

  #close(subscription: LogSubscription): void {
    subscription.timer?.cancel()
    this.#subscriptions.delete(subscription.id)
    for (const nodeId of subscription.asked) this.#listeners.get(nodeId)?.push(subscription.message(true))
  }

  async #lose(nodeId: string): Promise<void> {
    this.#listeners.delete(nodeId)
    // Concurrently: a client that does not read must not delay the others' notice that their logs are complete.
    await Promise.all(
      [...this.#subscriptions.values()].map(async subscription => {
        if (this.#mayReturn(nodeId) && subscription.withdraw(nodeId)) return this.#awaitListeners(subscription)
        subscription.answered(nodeId, `node ${nodeId} disconnected unexpectedly`)
        if (subscription.isFollowing) subscription.forget(nodeId)
        await subscription.endIfDone()
      }),
    )
  }

  /** Asks further nodes when a followed service gets tasks there, and stops waiting for nodes that are down. */
  #observe(commit: StoreCommit): void {
    for (const change of commit.changes === 'all' ? [] : commit.changes)
      if (change.kind === 'node' && change.object.status?.state === 'down')
        this.#listeners.get(change.object.id)?.close()
    for (const subscription of this.#subscriptions.values()) {
      if (!subscription.isFollowing) continue
      const nodeIds =
        commit.changes === 'all'
          ? [...subscription.nodesOf(commit.view)]
          : commit.changes.flatMap(change =>
              change.kind === 'task' && change.action !== 'remove' && subscription.concerns(change.object)
                ? [change.object.nodeId]
                : [],
            )
      for (const nodeId of nodeIds) this.#ask(subscription, nodeId)
    }
  }
}
