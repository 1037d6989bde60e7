import type { BuildMessage } from '../../../src/api/engine/build-request.ts'
import { abortable } from '../../../src/base/async/abort.ts'
import type { Limiter } from '../../../src/base/async/limiter.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import type { OnMessage } from '../interpreter/operation.ts'
import type { StepRecord, StepRecords } from './step-records.ts'

/** A step of a build that may change files. */
export interface Step {
  /** Digest of everything that the result depends on, keyOf(). */
  readonly key: string
  readonly description: string
  /** Looks the step up in imported caches. Returns its layer, null if it changed no file, or undefined on a miss. */
  readonly find?: () => Promise<string | null | undefined>
  /** Runs the step. @returns its layer; undefined when no file changed */
  readonly run: (onMessage: OnMessage) => Promise<Layer | undefined>
}

export interface StepCaller {
  readonly signal: AbortSignal
  /** Limits the build's concurrent steps. Each build has its own limiter, so a stuck one blocks no other. */
  readonly limiter?: Limiter
  /** --no-cache: runs the step again. */
  readonly noCache: boolean
  /** Keeps new results for later builds. The classic builder keeps images instead. */
  readonly keeps: boolean
  /**
   * If set, the result's layer is pinned, because its record may be pruned or replaced meanwhile. Receives the unpin
   * function, to call once the build no longer needs the layer.
   */
  readonly hold?: (release: () => Promise<void>) => void
  /** Receives the step's messages, even if another build runs the step. */
  readonly onMessage: OnMessage
}

export interface StepResult {
  /** Null when the step changed no file. */
  readonly layer: string | null
  readonly createdMs: number
  readonly isCached: boolean
}

/** A step in progress, maybe for several builds. */
interface Running {
  readonly result: Promise<StepRecord>
  /** Signal of the build that runs it. */
  readonly owner: AbortSignal
  readonly messages: BuildMessage[]
  /** Other builds that follow the step. */
  readonly followers: Set<(message: BuildMessage) => void>
}

/**
 * Limit on the messages queued for a build that follows another build's step, including replayed ones. The excess is
 * dropped, so that a slow client blocks no other.
 */
const FOLLOWER_QUEUE_MAX = 1_000

/** Runs the steps of all builds. Concurrent builds share one run of a step, and a cached step does not run at all. */
export class Solver {
  readonly #records: StepRecords
  /** Running steps, keyed by cache key and by whether their result will be cached. */
  readonly #running = new Map<string, Running>()

  constructor(records: StepRecords) {
    this.#records = records
  }

  async solve(step: Step, caller: StepCaller): Promise<StepResult> {
    for (;;) {
      caller.signal.throwIfAborted()
      const found = await this.#findOrRun(step, caller)
      if (found === undefined) continue
      const { record, isCached } = found
      if (caller.hold !== undefined && record.layer !== null) {
        const release = await this.#records.pin(record.layer)
        if (release === undefined) continue
        caller.hold(release)
      }
      return { layer: record.layer, createdMs: record.createdMs, isCached }
    }
  }

  /** Gets the result from a cache, another build or a new run. Undefined if that other build was cancelled. */
  async #findOrRun(
    step: Step,
    caller: StepCaller,
  ): Promise<{ readonly record: StepRecord; readonly isCached: boolean } | undefined> {
    const running = `${step.key} ${caller.keeps}`
    const known = caller.noCache ? undefined : this.#records.find(step.key)
    if (known !== undefined) return { record: known, isCached: true }
    const layer = caller.noCache ? undefined : await step.find?.()
    if (layer !== undefined) {
      const { key, description } = step
      return { record: await this.#records.add({ key, description, layer }, true), isCached: true }
    }
    const other = caller.noCache ? undefined : this.#running.get(running)
    if (other === undefined) return { record: await this.#start(running, step, caller), isCached: false }
    const record = await this.#follow(other, caller)
    return record === undefined ? undefined : { record, isCached: false }
  }

  #start(name: string, step: Step, caller: StepCaller): Promise<StepRecord> {
    const messages: BuildMessage[] = []
    const followers = new Set<(message: BuildMessage) => void>()
    const broadcast = async (message: BuildMessage): Promise<void> => {
      if (messages.length < FOLLOWER_QUEUE_MAX) messages.push(message)
      for (const follower of followers) follower(message)
      await caller.onMessage(message)
    }
    const run = async (): Promise<StepRecord> => {
      caller.signal.throwIfAborted()
      const layer = await step.run(broadcast)
      caller.signal.throwIfAborted()
      const { key, description } = step
      return this.#records.add({ key, layer: layer?.diffId ?? null, description }, caller.keeps)
    }
    const result = caller.limiter?.run(run) ?? run()
    const running = { result, owner: caller.signal, messages, followers }
    this.#running.set(name, running)
    const end = (): void => {
      if (this.#running.get(name) === running) this.#running.delete(name)
    }
    result.then(end, end)
    return result
  }

  /** Waits for another build's step. Undefined when that build was cancelled, so that this one runs the step itself. */
  async #follow(running: Running, { signal, onMessage }: StepCaller): Promise<StepRecord | undefined> {
    let waiting = 0
    const follow = (message: BuildMessage): void => {
      if (waiting >= FOLLOWER_QUEUE_MAX) return
      waiting++
      const taken = (): void => void waiting--
      onMessage(message).then(taken, taken)
    }
    for (const message of running.messages) follow(message)
    running.followers.add(follow)
    try {
      return await abortable(running.result, signal)
    } catch (error) {
      if (running.owner.aborted && !signal.aborted) return undefined
      throw error
    } finally {
      running.followers.delete(follow)
    }
  }
}
