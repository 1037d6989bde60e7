import { decode, encode } from '../src/api/codec/codec.ts'
import type { WeightedPeer } from '../src/api/generated/dispatcher.ts'
import type { Task, TaskStatus } from '../src/api/generated/objects.ts'
import { isTerminal } from '../src/api/swarm/task-state.ts'
import type { Logger } from '../src/base/logger.ts'
import type { KvStore } from '../src/base/storage.ts'
import { WriteBehind } from './write-behind.ts'

const TASKS = 'agent/task/'
const STATUSES = 'agent/status/'
const MANAGERS = 'agent/managers'
/** '/' + 1: the end of a range of keys under a prefix that ends in '/'. */
const endOf = (prefix: string): string => `${prefix.slice(0, -1)}0`

export interface StoredTask {
  readonly task: Task
  readonly status: TaskStatus | undefined
}

/**
 * State that an agent keeps over a restart: tasks, their statuses and the managers' addresses. Writes never throw,
 * because a node must obey also with a full disk.
 */
export class TaskDb {
  readonly #kv: KvStore
  readonly #writes: WriteBehind

  /** @param kv not closed by the agent; keys under "agent/" */
  constructor(kv: KvStore, logger: Logger) {
    this.#kv = kv
    this.#writes = new WriteBehind(kv, logger)
  }

  /** Why some changes are only in memory; undefined if none is. */
  get problem(): string | undefined {
    return this.#writes.problem
  }

  /** Repeats the writes that failed, if any. */
  async flush(): Promise<void> {
    await this.#writes.write([])
  }

  async load(): Promise<readonly StoredTask[]> {
    const statuses = new Map<string, TaskStatus>()
    for await (const [key, bytes] of this.#kv.range(STATUSES, endOf(STATUSES)))
      statuses.set(key.slice(STATUSES.length), decode('TaskStatus', bytes))
    const stored: StoredTask[] = []
    for await (const [, bytes] of this.#kv.range(TASKS, endOf(TASKS))) {
      const task = decode('Task', bytes)
      stored.push({ task, status: statuses.get(task.id) })
    }
    return stored
  }

  /** Writes all tasks with one flush. @returns false if they are only in memory */
  async putTasks(tasks: readonly Task[]): Promise<boolean> {
    return this.#writes.write(tasks.map(task => ({ kind: 'put', key: TASKS + task.id, value: encode('Task', task) })))
  }

  /** Flushes final states only: any other state can be read from the container. */
  async putStatus(taskId: string, status: TaskStatus): Promise<void> {
    const value = encode('TaskStatus', status)
    await this.#writes.write([{ kind: 'put', key: STATUSES + taskId, value }], isTerminal(status.state))
  }

  async removeTask(taskId: string): Promise<void> {
    await this.#writes.write([
      { kind: 'delete', key: TASKS + taskId },
      { kind: 'delete', key: STATUSES + taskId },
    ])
  }

  async loadManagers(): Promise<readonly WeightedPeer[]> {
    const bytes = await this.#kv.get(MANAGERS)
    return bytes === undefined ? [] : decode('SessionMessage', bytes).managers
  }

  async putManagers(managers: readonly WeightedPeer[]): Promise<void> {
    await this.#writes.write([{ kind: 'put', key: MANAGERS, value: encode('SessionMessage', { managers }) }])
  }
}
