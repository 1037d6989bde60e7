import { encode } from '../../src/api/codec/codec.ts'
import type { LogOptions, LogSelector, SubscriptionMessage } from '../../src/api/generated/logs.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { isAtLeast, stateOf } from '../../src/api/swarm/task-state.ts'
import type { Timer } from '../../src/base/clock.ts'
import type { StoreView } from '../store/object-store.ts'
import { LogPipe } from './log-pipe.ts'

/** One client's log request, and the nodes that have to answer it. */
export class LogSubscription {
  readonly id: string
  readonly pipe = new LogPipe()
  /** Nodes that are asked as soon as they listen. */
  readonly expected = new Set<string>()
  /** Ends the wait for the expected nodes. */
  timer: Timer | undefined
  readonly #selector: LogSelector
  readonly #options: LogOptions
  readonly #waiting = new Set<string>()
  readonly #asked = new Set<string>()
  readonly #publishers = new Set<string>()
  readonly #problems: string[] = []
  #isEnding = false

  constructor(id: string, selector: LogSelector, options: LogOptions) {
    this.id = id
    this.#selector = selector
    this.#options = options
  }

  /** Nodes that got the request, and have to be notified of its end. */
  get asked(): ReadonlySet<string> {
    return this.#asked
  }
  get isFollowing(): boolean {
    return this.#options.follow
  }

  /** The message for the nodes. */
  message(close = false): SubscriptionMessage {
    return { id: this.id, selector: this.#selector, options: this.#options, close }
  }

  /** The nodes with tasks of the selector. Without follow, tasks that have not run yet do not count. */
  nodesOf(view: StoreView): Set<string> {
    const { serviceIds, nodeIds, taskIds } = this.#selector
    const tasks = [
      ...serviceIds.flatMap(id => view.tasksOfService(id)),
      ...nodeIds.flatMap(id => view.tasksOfNode(id)),
      ...taskIds.map(id => view.get('task', id)).filter(task => task !== undefined),
    ]
    return new Set(tasks.filter(task => this.#isWanted(task)).map(task => task.nodeId))
  }

  concerns(task: Task): boolean {
    const { serviceIds, nodeIds, taskIds } = this.#selector
    return (
      this.#isWanted(task) &&
      (serviceIds.includes(task.serviceId) || nodeIds.includes(task.nodeId) || taskIds.includes(task.id))
    )
  }

  /** @returns false when the node already has the request */
  ask(nodeId: string): boolean {
    this.expected.delete(nodeId)
    if (this.#asked.has(nodeId)) return false
    this.#asked.add(nodeId)
    this.#waiting.add(nodeId)
    return true
  }

  /** The node has finished, or cannot be reached. */
  answered(nodeId: string, problem = ''): void {
    if (!this.#waiting.delete(nodeId)) return
    if (problem !== '') this.#problems.push(problem)
  }

  /** Allows the node to be asked again once it reconnects. */
  forget(nodeId: string): void {
    this.#asked.delete(nodeId)
    this.#waiting.delete(nodeId)
  }

  /** Notes that a node publishes. @returns false if the request was withdrawn, and these lines will come again */
  accept(nodeId: string): boolean {
    if (this.expected.has(nodeId)) return false
    this.#publishers.add(nodeId)
    return true
  }

  /** Withdraws the request from a node that has published nothing yet, to repeat it. @returns whether it did so */
  withdraw(nodeId: string): boolean {
    if (this.isFollowing || !this.#waiting.has(nodeId) || this.#publishers.has(nodeId)) return false
    this.forget(nodeId)
    this.expected.add(nodeId)
    return true
  }

  /** Ends the stream once all nodes have answered; a followed one never ends by itself. */
  async endIfDone(): Promise<void> {
    if (this.isFollowing || this.#waiting.size + this.expected.size > 0 || this.#isEnding) return
    this.#isEnding = true
    if (this.#problems.length > 0) {
      const warning =
        'warning: incomplete log stream. some logs could not be retrieved for the following reasons: ' +
        `${this.#problems.sort().join(', ')}`
      await this.pipe.put(encode('SubscribeLogsMessage', { warning }))
    }
    this.pipe.close()
  }

  /** @param batch an encoded SubscribeLogsMessage @returns false when the client has left */
  async publish(batch: Uint8Array): Promise<boolean> {
    return batch.length === 0 || (await this.pipe.put(batch))
  }

  #isWanted(task: Task): boolean {
    return task.nodeId !== '' && (this.isFollowing || isAtLeast(stateOf(task), 'starting'))
  }
}
