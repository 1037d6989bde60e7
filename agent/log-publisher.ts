import { encode } from '../src/api/codec/codec.ts'
import { encodePublishedLogs, passOnLogs, PUBLISH_LOGS_UNREAD } from '../src/api/codec/log-batch.ts'
import { LOG_BROKER_RPC } from '../src/api/generated/methods.ts'
import type { LogSelector, SubscribeLogsRequest, SubscriptionMessage } from '../src/api/generated/logs.ts'
import type { Task } from '../src/api/generated/objects.ts'
import { isAtLeast } from '../src/api/swarm/task-state.ts'
import { untilAborted } from '../src/base/async/abort.ts'
import { messageOf } from '../src/base/errors.ts'
import type { Logger } from '../src/base/logger.ts'
import { Pipe } from '../src/base/async/pipe.ts'
import type { RpcClient } from '../src/base/rpc.ts'
import { TaskGroup } from '../src/base/async/task-group.ts'
import type { TaskLogOptions } from './exec/controller.ts'
import type { TaskManager } from './task-manager.ts'
import type { Worker } from './worker.ts'

/** Messages read ahead of the network, per subscription; each has the lines of one read. */
const WINDOW = 4

/** Answers a manager's log subscriptions with the output of this node's tasks. */
export class LogPublisher {
  readonly #worker: Worker
  readonly #nodeId: string
  readonly #logger: Logger
  readonly #publishing = new Set<SubscriptionMessage>()

  constructor(options: { readonly worker: Worker; readonly nodeId: string; readonly logger: Logger }) {
    this.#worker = options.worker
    this.#nodeId = options.nodeId
    this.#logger = options.logger
  }

  /** Whether a log without `follow` is being sent, which the end of the session would cut short. */
  get isBusy(): boolean {
    return [...this.#publishing].some(({ options }) => options?.follow !== true)
  }

  /** Serves subscriptions during one session. Ends when the manager ends the stream; rejects when it breaks. */
  async run(client: RpcClient, signal: AbortSignal): Promise<void> {
    const open = new Map<string, TaskGroup>()
    try {
      for await (const message of client.stream(LOG_BROKER_RPC.listenSubscriptions, onlyRequest(), { signal })) {
        const known = open.get(message.id)
        if (message.close) {
          open.delete(message.id)
          await known?.[Symbol.asyncDispose]()
        } else if (known === undefined) {
          const group = new TaskGroup(this.#logger)
          open.set(message.id, group)
          group.run('publish logs', async inner => this.#publish(client, message, inner))
        }
      }
    } finally {
      await Promise.all([...open.values()].map(group => group[Symbol.asyncDispose]()))
    }
  }

  /** Streams the logs of this node's tasks without a manager, as encoded SubscribeLogsMessages. */
  async *follow(request: SubscribeLogsRequest, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const pipe = new Pipe<Uint8Array>(WINDOW)
    const stop = new AbortController()
    const reading = this.#read({ ...request, id: '', close: false }, pipe, AbortSignal.any([signal, stop.signal]))
    try {
      for await (const published of pipe) yield passOnLogs(published).batch
    } finally {
      stop.abort()
      await reading
    }
  }

  async #publish(client: RpcClient, subscription: SubscriptionMessage, signal: AbortSignal): Promise<void> {
    const pipe = new Pipe<Uint8Array>(WINDOW)
    const reading = this.#read(subscription, pipe, signal)
    this.#publishing.add(subscription)
    try {
      for await (const _ of client.stream(PUBLISH_LOGS_UNREAD, pipe, { signal })) {
        /* the answer is empty */
      }
    } finally {
      this.#publishing.delete(subscription)
      pipe.close()
      await reading
    }
  }

  /** Never rejects: the subscriber receives the error. */
  async #read(subscription: SubscriptionMessage, pipe: Pipe<Uint8Array>, signal: AbortSignal): Promise<void> {
    const subscriptionId = subscription.id
    const { selector } = subscription
    const isFollowing = subscription.options?.follow === true
    const started = new Set<string>()
    const readings = new Set<Promise<void>>()
    const errors: string[] = []
    const read = (manager: TaskManager, isNew: boolean): void => {
      const { task } = manager
      const { state } = manager.status
      // A task that awaits its health check has output already. That is read if the task was there before the reader.
      const isReadable = isAtLeast(state, isNew ? 'running' : 'starting')
      if (started.has(task.id) || !isSelected(task, this.#nodeId, selector) || !isReadable) return
      started.add(task.id)
      const reading = this.#readTask(manager, isNew ? forNewTask(subscription) : subscription, pipe, signal)
        .then(hasLines => {
          if (hasLines || state !== 'starting' || !isFollowing || signal.aborted) return
          // Its container had not started yet, so the task is read again once it runs.
          started.delete(task.id)
          read(manager, true)
        })
        .catch((error: unknown) => {
          if (!signal.aborted) errors.push(`${task.annotations?.name ?? task.id}: ${messageOf(error)}`)
        })
        .finally(() => readings.delete(reading))
      readings.add(reading)
    }
    const unwatch = isFollowing ? this.#worker.watch(manager => read(manager, true)) : undefined
    for (const manager of this.#worker.tasks()) read(manager, false)
    if (isFollowing) await untilAborted(signal)
    await Promise.all(readings)
    unwatch?.()
    await pipe.put(encode('PublishLogsMessage', { subscriptionId, done: true, error: errors.join('; ') }))
    pipe.close()
  }

  /** @returns whether the task had any lines */
  async #readTask(
    manager: TaskManager,
    subscription: SubscriptionMessage,
    pipe: Pipe<Uint8Array>,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { task } = manager
    let hasLines = false
    const context = { serviceId: task.serviceId, nodeId: this.#nodeId, taskId: task.id }
    for await (const entries of manager.controller.logs(optionsOf(subscription), signal)) {
      hasLines = true
      if (!(await pipe.put(encodePublishedLogs(subscription.id, context, entries)))) break
    }
    return hasLines
  }
}

async function* onlyRequest(): AsyncIterable<Record<never, never>> {
  yield {}
}

function isSelected(task: Task, nodeId: string, selector: LogSelector | undefined): boolean {
  if (selector === undefined) return false
  return (
    selector.taskIds.includes(task.id) ||
    selector.serviceIds.includes(task.serviceId) ||
    selector.nodeIds.includes(nodeId)
  )
}

function forNewTask(subscription: SubscriptionMessage): SubscriptionMessage {
  if (subscription.options?.wholeNewTasks !== true) return subscription
  const { tail: _tail, ...options } = subscription.options
  return { ...subscription, options }
}

function optionsOf({ options }: SubscriptionMessage): TaskLogOptions {
  const streams = options?.streams ?? []
  return {
    stdout: streams.length === 0 || streams.includes('stdout'),
    stderr: streams.length === 0 || streams.includes('stderr'),
    follow: options?.follow ?? false,
    sinceMs: options?.sinceMs ?? 0,
    ...(options?.tail === undefined ? {} : { tail: options.tail }),
  }
}
