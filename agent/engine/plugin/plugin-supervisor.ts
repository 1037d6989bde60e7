import { abortable } from '../../../src/base/async/abort.ts'
import { Backoff } from '../../../src/base/async/backoff.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { messageOf } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { Random } from '../../../src/base/random.ts'
import type { Launched } from '../runtime/launcher.ts'
import type { PluginProcesses } from './plugin-processes.ts'
import type { PluginRecord } from './plugin-store.ts'

export interface PluginSupervisorOptions {
  readonly processes: PluginProcesses
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

interface Watch {
  readonly stop: AbortController
  ended: Promise<void>
  /** The latest start; it never rejects. */
  starting: Promise<unknown>
}

/** Time for a plugin to listen on its socket, unless `plugin enable --timeout` sets another. */
export const START_TIMEOUT_MS = 30_000
const RESTART_MS_MIN = 100
/** The longest restart delay. A plugin that has run this long also resets its backoff. */
const RESTART_MS_MAX = 10_000
/**
 * After a crash, started() also waits through a restart delay up to this long, so that requests to the plugin wait
 * instead of failing.
 */
const AWAITED_PAUSE_MS_MAX = 1_000

/** Keeps enabled plugins running. Dispose leaves them running for the next daemon. */
export class PluginSupervisor implements AsyncDisposable {
  readonly #options: PluginSupervisorOptions
  readonly #watches = new Map<string, Watch>()
  readonly #down = new AbortController()

  constructor(options: PluginSupervisorOptions) {
    this.#options = options
  }

  /** Starts a plugin for the first time. A failure leaves nothing running. @throws `plugin-not-started` */
  async start(record: PluginRecord, timeoutMs: number): Promise<void> {
    const { processes } = this.#options
    try {
      this.#watch(record, await processes.start(record, timeoutMs, this.#down.signal))
    } catch (error) {
      await processes.stop(record)
      throw error
    }
  }

  /** Takes over a running plugin, or starts it in the background: it may need the daemon's API to start. */
  async resume(record: PluginRecord): Promise<void> {
    this.#watch(record, await this.#options.processes.adopt(record))
  }

  /** Resolves when a start in progress has succeeded or failed. */
  async started(id: string): Promise<void> {
    await this.#watches.get(id)?.starting
  }

  async stop(record: PluginRecord): Promise<void> {
    const watch = this.#watches.get(record.id)
    this.#watches.delete(record.id)
    watch?.stop.abort(new Error('the plugin stops'))
    await watch?.ended
    await this.#options.processes.stop(record)
  }

  /** Prevents all further starts. */
  goDown(): void {
    this.#down.abort(new Error('the daemon stops'))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.goDown()
    await Promise.all([...this.#watches.values()].map(watch => watch.ended))
  }

  #watch(record: PluginRecord, launched: Launched | undefined): void {
    const watch: Watch = { stop: new AbortController(), ended: Promise.resolve(), starting: Promise.resolve() }
    const signal = AbortSignal.any([watch.stop.signal, this.#down.signal])
    watch.ended = this.#keepRunning(record, launched, watch, signal).catch((err: unknown) => {
      if (!signal.aborted) this.#options.logger.error('a plugin is no longer watched', { plugin: record.name, err })
    })
    this.#watches.set(record.id, watch)
  }

  async #keepRunning(
    record: PluginRecord,
    first: Launched | undefined,
    watch: Watch,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, random, logger } = this.#options
    const backoff = new Backoff({ baseMs: RESTART_MS_MIN, maxMs: RESTART_MS_MAX, random })
    for (let starting = first === undefined ? this.#tryStart(record, signal) : Promise.resolve(first); ;) {
      watch.starting = starting
      const launched = await starting
      if (launched !== undefined) {
        const sinceMs = clock.monotonicMs()
        const { code } = await abortable(launched.exit, signal).finally(() => launched.monitor.disconnect())
        logger.warn('a plugin has exited and is restarted', { plugin: record.name, code })
        if (clock.monotonicMs() - sinceMs > RESTART_MS_MAX) backoff.reset()
      }
      const delayMs = backoff.next()
      const pause = clock.sleep(delayMs, signal)
      if (launched === undefined || delayMs > AWAITED_PAUSE_MS_MAX) await pause
      starting = Promise.allSettled([pause]).then(() => this.#tryStart(record, signal))
    }
  }

  async #tryStart(record: PluginRecord, signal: AbortSignal): Promise<Launched | undefined> {
    try {
      signal.throwIfAborted()
      return await this.#options.processes.start(record, START_TIMEOUT_MS, signal)
    } catch (error) {
      if (!signal.aborted)
        this.#options.logger.error('a plugin did not start', { plugin: record.name, reason: messageOf(error) })
      return undefined
    }
  }
}
