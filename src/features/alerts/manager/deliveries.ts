import { TaskGroup } from '../../../base/async/task-group.ts'
import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import { CHANNEL } from './records.ts'
import { LOOK_MS } from './alert-keeper.ts'
import { ChannelWorker } from './channel-worker.ts'
import type { SenderParts } from './sender.ts'

/** Managers first report what they have sent while there was no leader. */
const START_AFTER_MS = LOOK_MS + 1_000

/** Keeps one worker for each channel, so that none waits for another. */
export class Deliveries implements LeaderService {
  readonly #parts: FeatureParts & SenderParts
  readonly #group: TaskGroup
  readonly #running = new Map<string, { readonly worker: ChannelWorker; readonly stop: AbortController }>()
  #isStarted = false

  constructor(parts: FeatureParts & SenderParts) {
    this.#parts = parts
    this.#group = new TaskGroup(parts.logger)
  }

  start(): void {
    this.#group.run('deliveries', async signal => {
      await this.#parts.clock.sleep(START_AFTER_MS, signal)
      this.#isStarted = true
      // Also finds what a write has changed whose caller had left.
      for (; ; await this.#parts.clock.sleep(LOOK_MS, signal)) this.refresh()
    })
  }

  /** Follows a change of channels or messages at once. */
  refresh(): void {
    if (!this.#isStarted || this.#group.signal.aborted) return
    const names = this.#parts.store
      .view()
      .resourcesOfType(CHANNEL.type)
      .map(({ name }) => name)
    for (const name of this.#running.keys()) if (!names.includes(name)) this.forget(name)
    for (const name of names) (this.#running.get(name)?.worker ?? this.#launch(name)).wake()
  }

  /** Ends an attempt that is under way. A later channel of this name begins anew. */
  forget(name: string): void {
    this.#running.get(name)?.stop.abort()
    this.#running.delete(name)
  }

  workerOf(name: string): ChannelWorker {
    return this.#running.get(name)?.worker ?? new ChannelWorker(this.#parts, name)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of this.#running.keys()) this.forget(name)
    await this.#group[Symbol.asyncDispose]()
  }

  #launch(name: string): ChannelWorker {
    const running = { worker: new ChannelWorker(this.#parts, name), stop: new AbortController() }
    this.#running.set(name, running)
    this.#group.run('deliver alerts', async () => {
      try {
        await running.worker.run(running.stop.signal)
      } catch (error) {
        if (!running.stop.signal.aborted) throw error
      } finally {
        if (this.#running.get(name) === running) this.#running.delete(name)
      }
    })
    return running.worker
  }
}
