import type { Agent } from '../../../agent/agent.ts'
import type { LocalEngine } from '../../../agent/engine/local-engine.ts'
import { PREVIEWS_RPC } from '../../api/generated/methods.ts'
import { previewMarkOf } from '../../api/swarm/labels/preview.ts'
import { Alarm } from '../../base/async/wakeup.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { Clock } from '../../base/clock.ts'
import { hasCode } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { NodeFeature } from '../../daemon/node-feature.ts'

/** Deletes the volumes and images of removed previews. */
export const PREVIEWS_NODE: NodeFeature = { withAgent: deps => new PreviewCleaner(deps) }

/** Interval between cleanups. Covers previews without a container on this node, whose removal causes no event. */
const POLL_INTERVAL_MS = 60_000
const RETRY_MS = 5_000
/** Delay before a cleanup, so that the removal of a stack's containers causes only one request to the leader. */
const DEBOUNCE_MS = 500
const RPC_TIMEOUT_MS = 10_000

export interface PreviewCleanerDeps {
  readonly engine: Pick<LocalEngine, 'volumes' | 'volumeIndex' | 'images' | 'imageStore' | 'eventLog'>
  readonly call: Agent['call']
  readonly clock: Clock
  readonly logger: Logger
}

/** Deletes this node's volumes and images of removed previews. A node without preview data never calls the leader. */
class PreviewCleaner implements AsyncDisposable {
  readonly #deps: PreviewCleanerDeps
  readonly #group: TaskGroup
  readonly #alarm: Alarm

  constructor(deps: PreviewCleanerDeps) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
    this.#alarm = new Alarm(deps.clock)
  }

  start(): void {
    this.#group.run('watch for the end of previews', signal => this.#watch(signal))
    this.#group.run('delete what previews have left', signal => this.#run(signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  async #watch(signal: AbortSignal): Promise<void> {
    // Subscribe in a loop, because a subscription ends when its reader falls behind.
    while (!signal.aborted) {
      try {
        for await (const { Type, Action } of this.#deps.engine.eventLog.subscribe(signal))
          if (Type === 'container' && Action === 'destroy') this.#alarm.ring()
      } catch (err) {
        this.#deps.logger.debug('events were missed', { err })
      }
    }
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps
    for (;;) {
      await clock.sleep(DEBOUNCE_MS, signal)
      const isDone = await this.#clean(signal).catch((err: unknown) => {
        signal.throwIfAborted()
        logger.debug('what previews have left is deleted later', { err })
        return false
      })
      await this.#alarm.wait(isDone ? POLL_INTERVAL_MS : RETRY_MS, signal)
    }
  }

  /** Asks the leader which volumes and images are left over, and deletes them. @returns false to retry soon */
  async #clean(signal: AbortSignal): Promise<boolean> {
    const { engine, call } = this.#deps
    const isMarked = (name: string): boolean => previewMarkOf(name) !== undefined
    const volumes = new Set(engine.volumeIndex.all().flatMap(({ name }) => (isMarked(name) ? name : [])))
    const store = engine.imageStore
    const images = store.all().flatMap(({ id }) => [...store.digestsOf(id), ...store.namesOf(id)].filter(isMarked))
    if (volumes.size + images.length === 0) return true
    const options = { signal, timeoutMs: RPC_TIMEOUT_MS }
    const { names } = await call(PREVIEWS_RPC.findLeftovers, { names: [...volumes, ...images] }, options)
    let hasRemoved = false
    for (const name of names) hasRemoved = (await this.#remove(name, volumes.has(name))) || hasRemoved
    // Removing a service's volume sets its data aside as another volume, so run again to delete that too.
    if (hasRemoved) this.#alarm.ring()
    return true
  }

  async #remove(name: string, isVolume: boolean): Promise<boolean> {
    const { engine, logger } = this.#deps
    try {
      if (isVolume) await engine.volumes.remove(name, true)
      else await engine.images.remove(name, { force: false, prune: true })
      logger.info(`deleted ${isVolume ? 'a volume' : 'an image'} of a removed preview`, { name })
      return true
    } catch (err) {
      // "In use" is expected: removing the container that uses the volume or image triggers another cleanup.
      const isExpected = hasCode(err, 'volume-in-use', 'image-in-use', 'no-such-image')
      if (!isExpected) logger.warn('cannot delete what a removed preview has left', { name, err })
      return false
    }
  }
}
