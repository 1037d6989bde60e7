import type { ImageInspect } from '../../src/api/engine/engine-json.ts'
import type { NextImages, Task } from '../../src/api/generated/objects.ts'
import { imagesOfTask, loginFor } from '../../src/api/swarm/task-images.ts'
import { abortable } from '../../src/base/async/abort.ts'
import type { Clock } from '../../src/base/clock.ts'
import { hasCode, messageOf, ShoalError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Images, PullDetour } from '../engine/engine.ts'
import { familiarRepository, parseReference, splitRepository } from '../../src/api/engine/image-reference.ts'

/** Limit for an unresponsive registry if the image exists locally. */
const PATIENCE_MS = 5_000
/** Tasks of the same service version that start within this time share one request. */
const SHARED_MS = 60_000
/** An update does not wait for a node whose pulls make no progress for this long. */
export const STALL_MS = 10_000
/** A registry's own words go into the task's status. */
const REASON_CHARS_MAX = 500
/** By its text, because the failure of a pushed image only quotes the cause. */
const NO_SPACE = /no space left on device/i

/**
 * Fetches an image that was pushed to the cluster.
 * @param isHere whether this node has a version of it, which is used if the managers do not answer soon
 * @returns false if no image was pushed under that name
 * @throws ShoalError `pushed-image-unavailable`
 */
export type PullPushedImage = (image: string, isHere: boolean) => Promise<boolean>

export interface TaskPull {
  readonly image: string
  readonly registryAuth: string
  /** The registry has answered, so a wait for other nodes is no reason to use an older image. */
  readonly onAdmitted: () => void
}

export interface Cleaning {
  /** Keeps a running cleaning from taking the image. */
  noteUse(imageId: string): Promise<void>
  /** Removes what can be had again. @returns whether there was any */
  makeRoom(): Promise<boolean>
}

export interface TaskImagesOptions {
  readonly images: Images
  /** Absent: all images come from registries. */
  readonly pullPushed?: PullPushedImage
  /** Absent: no layers come from other nodes. */
  readonly detour?: (pull: TaskPull) => PullDetour
  /** Copies an image from another node when its registry fails. @returns whether it did */
  readonly copy?: (image: string) => Promise<boolean>
  /** Absent: nothing cleans this node's disk. */
  readonly cleaning?: Cleaning
  readonly clock: Clock
  readonly logger: Logger
}

/** An image for one version of a service. */
interface Need extends Pick<Task, 'serviceId' | 'specVersion'> {
  readonly image: string
  readonly registryAuth: string
}

/** Why an image that is not here could not be pulled. */
export interface PullFailure {
  readonly image: string
  readonly reason: string
}

interface Pull {
  readonly done: Promise<PullFailure | undefined>
  readonly startedAtMs: number
  isOver: boolean
}

/**
 * Pulls images for tasks. An existing image is checked for a newer version of its tag (D-841). Replicas that start
 * together share the request.
 */
export class TaskImages {
  readonly #images: Images
  readonly #pullPushed: PullPushedImage | undefined
  readonly #detour: TaskImagesOptions['detour']
  readonly #copy: TaskImagesOptions['copy']
  readonly #cleaning: Cleaning | undefined
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #pulls = new Map<string, Pull>()
  #progressAtMs = -Infinity
  /** Running pulls from managers and other nodes, which report no progress. */
  #pushedPulls = 0

  constructor(options: TaskImagesOptions) {
    this.#pullPushed = options.pullPushed
    this.#detour = options.detour
    this.#copy = options.copy
    this.#cleaning = options.cleaning
    this.#images = options.images
    this.#clock = options.clock
    this.#logger = options.logger
  }

  /**
   * Brings the task's image and those that it mounts.
   * @returns the first failure of a registry. It is not thrown, since the image may have been loaded meanwhile
   * @throws ShoalError `pushed-image-unavailable`
   */
  async bring(task: Task, signal: AbortSignal): Promise<PullFailure | undefined> {
    signal.throwIfAborted()
    const { serviceId, specVersion, spec } = task
    const needs = imagesOfTask(spec).map(image => ({
      serviceId,
      specVersion,
      image,
      registryAuth: loginFor(image, spec),
    }))
    const failures = await abortable(Promise.all(needs.map(need => this.#bring(need))), signal)
    return failures.find(failure => failure !== undefined)
  }

  /**
   * Fetches the images that a task will soon need. That task repeats a pull that has failed, and joins one that stalls.
   * @returns whether they are here
   */
  async prefetch(serviceId: string, next: NextImages, signal: AbortSignal): Promise<boolean> {
    const { references, logins, specVersion } = next
    const fetch = async (image: string, at: number): Promise<boolean> => {
      try {
        await this.#bring({ serviceId, specVersion, image, registryAuth: logins[at] ?? '' })
        return (await this.#inspect(image)) !== undefined
      } catch (err) {
        this.#logger.debug('cannot prefetch image', { image, err })
        return false
      }
    }
    const over = new AbortController()
    const fetched = Promise.all(references.map(fetch)).then(all => all.every(Boolean))
    const stalled = this.#untilStalled(over.signal).then(() => false)
    return abortable(Promise.race([fetched, stalled]), signal).finally(() => over.abort())
  }

  /** Looks at all pulls, because one shows no progress while another downloads their common layer. */
  async #untilStalled(signal: AbortSignal): Promise<void> {
    for (let quietMs = 0; quietMs < STALL_MS;) {
      await this.#clock.sleep(STALL_MS - quietMs, signal)
      quietMs = this.#pushedPulls > 0 ? 0 : this.#clock.monotonicMs() - this.#progressAtMs
    }
  }

  async #bring(need: Need): Promise<PullFailure | undefined> {
    const here = await this.#inspect(need.image)
    if (here?.Id !== undefined) await this.#cleaning?.noteUse(here.Id)
    return here === undefined || mayHaveMoved(need.image, here) ? this.#shared(need, here !== undefined) : undefined
  }

  async #inspect(image: string): Promise<ImageInspect | undefined> {
    try {
      return await this.#images.inspect(image)
    } catch (error) {
      if (hasCode(error, 'no-such-image')) return undefined
      throw error
    }
  }

  /** A pull continues after the task that started it was stopped, because other tasks may wait for it. */
  #shared({ serviceId, specVersion, image, registryAuth }: Need, isHere: boolean): Pull['done'] {
    const nowMs = this.#clock.monotonicMs()
    for (const [key, { startedAtMs, isOver }] of this.#pulls)
      if (isOver && nowMs - startedAtMs > SHARED_MS) this.#pulls.delete(key)
    const key = `${serviceId} ${specVersion} ${image}`
    const known = this.#pulls.get(key)
    // A prune may have removed the result of a finished pull.
    if (known !== undefined && (isHere || !known.isOver)) return known.done
    const done = this.#pullWithRoom(image, registryAuth, isHere)
      .then(() => undefined)
      .catch((err: unknown) => {
        this.#logger.warn('cannot pull image', { image, isHere, err })
        if (isHere) return undefined
        this.#pulls.delete(key)
        if (hasCode(err, 'pushed-image-unavailable')) throw err
        return { image, reason: messageOf(err).slice(0, REASON_CHARS_MAX) }
      })
      .finally(() => {
        pull.isOver = true
      })
    const pull: Pull = { done, startedAtMs: nowMs, isOver: false }
    this.#pulls.set(key, pull)
    return done
  }

  /** An image may be larger than what cleaning keeps free. */
  async #pullWithRoom(image: string, registryAuth: string, isHere: boolean): Promise<void> {
    try {
      await this.#pull(image, registryAuth, isHere)
    } catch (error) {
      if (!NO_SPACE.test(messageOf(error)) || (await this.#cleaning?.makeRoom()) !== true) throw error
      await this.#pull(image, registryAuth, isHere)
    }
  }

  async #pullInCluster(pull: Promise<boolean> | undefined): Promise<boolean> {
    this.#pushedPulls++
    try {
      return (await pull) ?? false
    } finally {
      this.#pushedPulls--
    }
  }

  async #pull(image: string, registryAuth: string, isHere: boolean): Promise<void> {
    if (await this.#pullInCluster(this.#pullPushed?.(image, isHere))) return
    const silent = new AbortController()
    const timer = isHere
      ? this.#clock.after(PATIENCE_MS, () => {
          silent.abort(
            new ShoalError(
              'unavailable',
              'registry-unreachable',
              `the registry of ${image} has not answered within ${PATIENCE_MS / 1000} seconds: ` +
                'the image that is here is used',
            ),
          )
        })
      : undefined
    try {
      const detour = this.#detour?.({ image, registryAuth, onAdmitted: () => timer?.cancel() })
      const lines = this.#images.pull?.(
        {
          reference: image,
          allTags: false,
          isForTask: true,
          ...(registryAuth === '' ? {} : { registryAuth }),
          ...(detour && { detour }),
        },
        silent.signal,
      )
      // The first line means that the registry has answered. A failure is thrown while the lines are read.
      for await (const line of lines ?? []) {
        timer?.cancel()
        if ('progress' in line) this.#progressAtMs = this.#clock.monotonicMs()
      }
    } catch (error) {
      if (isHere || !(await this.#pullInCluster(this.#copy?.(image)))) throw error
    } finally {
      timer?.cancel()
    }
  }
}

/**
 * Whether the image's tag may point to a newer version. Images referenced by digest, and those not known to be in a
 * registry, are never checked (D-841).
 */
function mayHaveMoved(image: string, { Id = '', RepoDigests }: ImageInspect): boolean {
  const isId =
    /^(sha256:)?[0-9a-f]{4,64}$/.test(image) && Id.replace('sha256:', '').startsWith(image.replace('sha256:', ''))
  if (isId || image.includes('@')) return false
  const { repository } = parseReference(image)
  const known = `${familiarRepository(repository)}@`
  return splitRepository(repository).domain !== 'docker.io' || (RepoDigests ?? []).some(each => each.startsWith(known))
}
