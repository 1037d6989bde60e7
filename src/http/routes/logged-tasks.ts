import { make } from '../../api/codec/codec.ts'
import type { LogContext } from '../../api/generated/logs.ts'
import type { Task } from '../../api/generated/objects.ts'
import type { Clock } from '../../base/clock.ts'
import type { ControlBackend } from './control-backend.ts'

const TASKS_MAX = 10_000
/** How long tasks stay cached after a stream ends, for clients that read slowly, as through a pager. */
const KEPT_MS = 300_000

/** The handle through which one log stream adds its tasks to the LoggedTasks cache. Dispose it when the stream ends. */
export interface LogReader extends Disposable {
  /** Called before a line with this context is sent. */
  note(context: LogContext): void
}

interface Entry {
  readonly task: Promise<Task>
  /** Readers that have not looked the task up yet. */
  readonly readers: { endedMs?: number }[]
}

/**
 * Caches the tasks that appear in log streams. The docker CLI looks up each line's task once and aborts if it is gone,
 * which soon happens to a crash-looping service's oldest task. So each reader gets one cached lookup per task.
 */
export class LoggedTasks {
  readonly #entries = new Map<string, Entry>()
  readonly #backend: Pick<ControlBackend, 'get'>
  readonly #clock: Clock

  constructor(backend: Pick<ControlBackend, 'get'>, clock: Clock) {
    this.#backend = backend
    this.#clock = clock
  }

  reader(stopping: AbortSignal): LogReader {
    const reader: Entry['readers'][number] = {}
    const seen = new Set<string>()
    return {
      note: context => {
        if (seen.has(context.taskId)) return
        if (seen.size >= TASKS_MAX) seen.clear()
        seen.add(context.taskId)
        this.#entryOf(context, stopping).readers.push(reader)
      },
      [Symbol.dispose]: () => {
        reader.endedMs = this.#clock.monotonicMs()
        for (const id of this.#entries.keys()) this.#expire(id)
      },
    }
  }

  /**
   * Uses up one reader's cached lookup. Returns the task as it was when its first line was sent, or undefined if no
   * lookup is left.
   */
  take(id: string): Promise<Task> | undefined {
    const entry = this.#expire(id)
    entry?.readers.shift()
    this.#expire(id)
    return entry?.task
  }

  #entryOf({ taskId: id, serviceId, nodeId }: LogContext, signal: AbortSignal): Entry {
    const known = this.#entries.get(id)
    if (known !== undefined) return known
    const [oldest] = this.#entries.size >= TASKS_MAX ? this.#entries.keys() : []
    if (oldest !== undefined) this.#entries.delete(oldest)
    // A node may send lines of a task that the managers have just removed. Its slot is not known then.
    const task = this.#backend
      .get('task', id, signal)
      .catch(() => make('Task', { id, serviceId, nodeId, desiredState: 'remove' }))
    const entry = { task, readers: [] }
    this.#entries.set(id, entry)
    return entry
  }

  #expire(id: string): Entry | undefined {
    const entry = this.#entries.get(id)
    const oldestMs = this.#clock.monotonicMs() - KEPT_MS
    while ((entry?.readers[0]?.endedMs ?? Infinity) < oldestMs) entry?.readers.shift()
    if (entry?.readers.length !== 0) return entry
    this.#entries.delete(id)
    return undefined
  }
}
