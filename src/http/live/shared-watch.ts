import type { LiveInfo, RowChanges } from '../../api/dashboard/live.ts'
import type { Clock } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import type { TaskGroup } from '../../base/async/task-group.ts'
import type { LiveBackend } from './live-backend.ts'
import { RowTable } from './row-table.ts'

/** Pause before a source that has failed is asked again. */
export const RETRY_MS = 500

export interface Watcher {
  /** The rows were replaced: whole() has them. */
  reset(): void
  /** @param message a LiveMessage */
  change(message: string): void
}

/** One stream of rows, shared by all open dashboard pages. It runs only while there is a watcher. */
export class SharedWatch {
  readonly #backend: LiveBackend
  readonly #clock: Clock
  readonly #group: TaskGroup
  readonly #watchers = new Set<Watcher>()
  #running: { readonly role: LiveInfo['role']; readonly stop: AbortController } | undefined
  /** Undefined until the source has answered. */
  #table: RowTable | undefined

  constructor(backend: LiveBackend, clock: Clock, group: TaskGroup) {
    this.#backend = backend
    this.#clock = clock
    this.#group = group
  }

  /** A LiveMessage with all rows. */
  whole(): string {
    return (this.#table ?? new RowTable()).whole()
  }

  /** Adds a watcher. One that is already registered gets all rows again. */
  add(watcher: Watcher): void {
    this.#watchers.add(watcher)
    if (this.#table !== undefined) watcher.reset()
    this.followRole()
  }

  delete(watcher: Watcher): void {
    this.#watchers.delete(watcher)
    if (this.#watchers.size === 0) this.#stop()
  }

  /** Starts the stream, or replaces it if the host's role has changed. */
  followRole(): void {
    const { role } = this.#backend.info()
    if (this.#watchers.size === 0 || role === this.#running?.role) return
    const hadRows = this.#running !== undefined
    this.#stop()
    const stop = new AbortController()
    this.#running = { role, stop }
    if (role !== 'none') this.#group.run('follow rows for the dashboard', async () => this.#follow(stop.signal))
    else if (hadRows) for (const watcher of this.#watchers) watcher.reset()
  }

  #stop(): void {
    this.#running?.stop.abort()
    this.#running = undefined
    this.#table = undefined
  }

  async #follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      let cause = 'it has stopped'
      try {
        for await (const changes of this.#backend.followRows(signal)) this.#publish(changes, signal)
      } catch (error) {
        cause = messageOf(error)
      }
      const source = this.#backend.info().role === 'manager' ? 'manager' : 'agent'
      const reason = `This host's ${source} does not answer: ${cause}`
      this.#publish({ stale: { sinceMs: this.#clock.nowMs(), reason } }, signal)
      await this.#clock.sleep(RETRY_MS, signal).catch(() => undefined)
    }
  }

  #publish(changes: RowChanges, signal: AbortSignal): void {
    if (signal.aborted) return
    const isFirst = this.#table === undefined
    this.#table ??= new RowTable()
    const message = this.#table.apply(changes)
    for (const watcher of this.#watchers) {
      if (isFirst) watcher.reset()
      else if (message !== undefined) watcher.change(message)
    }
  }
}
