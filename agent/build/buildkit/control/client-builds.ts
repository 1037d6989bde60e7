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
import type { BuildTerms } from './solve-request.ts'

/** A client may ask for the progress a moment after the build has ended. */
const FORGET_MS = 30_000
/** Calls about a build may come before it, but not by much: nothing is kept for ids that no build gets. */
const START_LIMIT_MS = 30_000

/** One build of a client, which has several calls open for it: they name it by an id that the client chose. */
export interface ClientBuild {
  readonly progress: BuildProgress
  /** Resolved by Control.Solve, which may come after calls that need what it says. */
  readonly opened: Deferred<BuildTerms>
  /** What its client last asked for, which the history shows. */
  frontend: string
  options: FrontendOptions
  exchange: CacheExchange | undefined
  policy: BuildPolicy | undefined
  /** What the client grants the build with --allow. */
  entitlements: readonly string[]
  /** Its SOURCE_DATE_EPOCH. */
  sourceDateMs: number | undefined
  /** Images that the build has read. */
  readonly materials: Map<string, BuildMaterial>
  /** Of a build for the cluster: digests of all that it has read. */
  readonly inputs: string[]
  /** Images that were not here before the build. */
  readonly fresh: Set<string>
  /** Images that it has made, while it runs. */
  readonly results: Set<string>
  /** Images that its outputs leave in the store. */
  readonly kept: Set<string>
  readonly startedMs: number
  /** Images by the reference that the client got for them. */
  readonly images: Map<string, BuiltImage>
  /** Sources that the client looks into, by reference. */
  readonly folders: Map<string, ContextFolder>
  /** Calls that work for it. */
  readonly calls: Set<Promise<unknown>>
  /** Each releases something that it needs until its end. */
  readonly held: (() => PromiseLike<void>)[]
  /** What the client has made of the results: only now they are exported. */
  readonly returned: Deferred<ReturnResultRequest>
  /** Aborted when Control.Solve ends: the client's other calls then wait for nothing. */
  readonly stop: AbortController
}

/** Builds by their ids. Calls about one come in any order. */
export class ClientBuilds {
  readonly #clock: Clock
  readonly #builds = new Map<string, ClientBuild>()
  /** Each ends a build whose Control.Solve does not come. */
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
    this.#unstarted.set(ref, this.#clock.after(START_LIMIT_MS, refuse))
    return build
  }

  /** For Control.Solve, which must call end(). @throws `bad-parameter` when a build has had this id */
  start(ref: string): ClientBuild {
    const build = this.get(ref)
    const limit = this.#unstarted.get(ref)
    if (limit === undefined) throw new ShoalError('invalid-argument', 'bad-parameter', `job ID ${ref} exists`)
    limit.cancel()
    this.#unstarted.delete(ref)
    return build
  }

  /**
   * Images that an ended build has brought here and nobody needs. One that another build has made too is left to that
   * build.
   */
  unusedOf(build: ClientBuild): readonly string[] {
    const all = [build, ...this.#builds.values()]
    return [...build.fresh].filter(id => {
      const user = all.find(({ results }) => results.has(id))
      user?.fresh.add(id)
      return user === undefined && !all.some(({ kept }) => kept.has(id))
    })
  }

  /** Stops the build's calls, and releases all that it holds when they have ended: until then they may add to it. */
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
    // What cannot be removed now goes at the daemon's next start.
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

/** Runs a call for a build, whose end waits for it. @throws why the build has ended, if it has */
export async function workFor<T>(build: ClientBuild, work: () => Promise<T>): Promise<T> {
  build.stop.signal.throwIfAborted()
  const call = work()
  build.calls.add(call)
  try {
    return await call
  } finally {
    build.calls.delete(call)
  }
}

/** Keeps an image that a build has made, or is about to add, until the build's end. */
export function holdResult(
  imageId: string,
  build: ClientBuild,
  { builder, engine }: { readonly builder: Builder; readonly engine: Pick<BuilderParts, 'store'> },
): void {
  if (engine.store.find(imageId) === undefined) build.fresh.add(imageId)
  build.results.add(imageId)
  const release = builder.holdImage(imageId)
  build.held.push(async () => release())
}

function createBuild(ref: string, clock: Clock): ClientBuild {
  return {
    progress: new BuildProgress(ref, clock),
    inputs: [],
    opened: createDeferred<BuildTerms>(),
    frontend: '',
    options: {},
    exchange: undefined,
    policy: undefined,
    entitlements: [],
    sourceDateMs: undefined,
    materials: new Map(),
    fresh: new Set(),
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
