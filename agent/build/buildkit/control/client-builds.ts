import type { ReturnResultRequest } from '../../../../src/api/generated/buildkit/gateway.ts'
import type { BuildMaterial, ContextFolder } from '../../../../src/api/engine/build-request.ts'
import type { Clock, Timer } from '../../../../src/base/clock.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import type { Builder } from '../../../engine/engine.ts'
import { createDeferred, type Deferred } from '../../../engine/runtime/deferred.ts'
import type { BuiltImage } from '../../export/built-images.ts'
import type { CacheExchange } from '../../export/cache/cache-exchange.ts'
import type { FrontendOptions } from '../frontend/frontend-request.ts'
import type { BuildPolicy } from '../policy/build-policy.ts'
import { BuildProgress } from './build-progress.ts'
import type { SolveSettings } from './solve-request.ts'

/** How long a finished build is remembered, since a client may ask for its progress a moment later. */
const FORGET_MS = 30_000
/** How long calls about a build wait for its Control.Solve, so that ids that never start do not leak state. */
const START_TIMEOUT_MS = 30_000

/** The state of one build, shared by the client's concurrent calls, which refer to it by a client-chosen id. */
export interface ClientBuild {
  readonly progress: BuildProgress
  /** Resolved by Control.Solve, which may arrive after calls that need its settings. */
  readonly opened: Deferred<SolveSettings>
  /** The frontend that the client last requested, for the history. */
  frontend: string
  options: FrontendOptions
  /** Imports steps from --cache-from, and collects them for --cache-to. */
  exchange: CacheExchange | undefined
  policy: BuildPolicy | undefined
  /** What the client grants the build with --allow. */
  entitlements: readonly string[]
  /** The build's SOURCE_DATE_EPOCH. */
  sourceDateMs: number | undefined
  /** Images that the build has read. */
  readonly materials: Map<string, BuildMaterial>
  /** Digests of all inputs. Recorded only if the result is to be stored on the managers, as a pushed image. */
  readonly inputs: string[]
  /** Images that were not in the store before the build. */
  readonly addedImages: Set<string>
  /** Images that the build has produced. Cleared when it ends. */
  readonly results: Set<string>
  /** Images that the build's outputs leave in the store. */
  readonly kept: Set<string>
  readonly startedMs: number
  /** Built images, by the result id (BuildKit's ref) that LLBBridge.Solve returned for them. */
  readonly images: Map<string, BuiltImage>
  /** Fetched sources, such as git checkouts, by the result id with which the client reads their files. */
  readonly folders: Map<string, ContextFolder>
  /** The build's calls in progress. */
  readonly calls: Set<Promise<unknown>>
  /** Cleanup functions that run when the build ends. */
  readonly held: (() => PromiseLike<void>)[]
  /** The final result, which the client sends with Return. The export waits for it. */
  readonly returned: Deferred<ReturnResultRequest>
  /** Aborted when Control.Solve ends, so that the client's other calls stop waiting. */
  readonly stop: AbortController
}

/** Builds by their ids. Calls about one come in any order. */
export class ClientBuilds {
  readonly #clock: Clock
  readonly #builds = new Map<string, ClientBuild>()
  /** Timers that end a build if its Control.Solve never arrives. */
  readonly #unstarted = new Map<string, Timer>()
  /** When builds have ended, by their ids. */
  readonly #ended = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get(ref: string): ClientBuild {
    this.#forget()
    const known = this.#builds.get(ref)
    if (known !== undefined) return known
    const build = createBuild(ref, this.#clock)
    this.#builds.set(ref, build)
    const refuse = (): void =>
      void this.end(ref, new ShoalError('failed-precondition', 'no-such-build', `no such job ${ref}`))
    this.#unstarted.set(ref, this.#clock.after(START_TIMEOUT_MS, refuse))
    return build
  }

  /** Starts a build for Control.Solve, which must call end(). @throws `bad-parameter` if the id was already used */
  start(ref: string): ClientBuild {
    const build = this.get(ref)
    const startTimer = this.#unstarted.get(ref)
    if (startTimer === undefined) throw new ShoalError('invalid-argument', 'bad-parameter', `job ID ${ref} exists`)
    startTimer.cancel()
    this.#unstarted.delete(ref)
    return build
  }

  /**
   * Returns the images that a finished build added and nothing needs. If a running build produced the same image, that
   * build takes over its cleanup.
   */
  unusedOf(build: ClientBuild): readonly string[] {
    const all = [build, ...this.#builds.values()]
    return [...build.addedImages].filter(id => {
      const user = all.find(({ results }) => results.has(id))
      user?.addedImages.add(id)
      return user === undefined && !all.some(({ kept }) => kept.has(id))
    })
  }

  /** Aborts the build's calls and releases its resources. Waits for the calls first, as they may acquire more. */
  async end(ref: string, reason: unknown): Promise<void> {
    const build = this.#builds.get(ref)
    if (build === undefined) return
    this.#unstarted.delete(ref)
    build.stop.abort(reason)
    await Promise.allSettled(build.calls)
    build.progress.end()
    build.results.clear()
    build.images.clear()
    build.folders.clear()
    this.#ended.set(ref, this.#clock.nowMs())
    // Failures are ignored: leftovers are removed at the daemon's next start.
    for (const release of build.held.splice(0)) await Promise.allSettled([release()])
  }

  #forget(): void {
    const nowMs = this.#clock.nowMs()
    for (const [ref, endedMs] of this.#ended) {
      if (nowMs - endedMs < FORGET_MS) continue
      this.#ended.delete(ref)
      this.#builds.delete(ref)
    }
  }
}

/** Runs a call as part of a build, so that end() waits for it. @throws the abort reason if the build has ended */
export async function runInBuild<T>(build: ClientBuild, work: () => Promise<T>): Promise<T> {
  build.stop.signal.throwIfAborted()
  const call = work()
  build.calls.add(call)
  try {
    return await call
  } finally {
    build.calls.delete(call)
  }
}

/**
 * Records an image as a result of the build, and protects it from removal until the build ends. The image need not be
 * in the store yet.
 */
export function holdResult(
  imageId: string,
  build: ClientBuild,
  { builder, engine }: { readonly builder: Builder; readonly engine: Pick<BuilderParts, 'store'> },
): void {
  if (engine.store.find(imageId) === undefined) build.addedImages.add(imageId)
  build.results.add(imageId)
  const release = builder.holdImage(imageId)
  build.held.push(async () => release())
}

function createBuild(ref: string, clock: Clock): ClientBuild {
  return {
    progress: new BuildProgress(ref, clock),
    inputs: [],
    opened: createDeferred<SolveSettings>(),
    frontend: '',
    options: {},
    exchange: undefined,
    policy: undefined,
    entitlements: [],
    sourceDateMs: undefined,
    materials: new Map(),
    addedImages: new Set(),
    results: new Set(),
    kept: new Set(),
    startedMs: clock.nowMs(),
    images: new Map(),
    folders: new Map(),
    calls: new Set(),
    held: [],
    returned: createDeferred<ReturnResultRequest>(),
    stop: new AbortController(),
  }
}
