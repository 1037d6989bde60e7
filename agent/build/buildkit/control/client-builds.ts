import type { BuildExporter } from '../../../../src/api/buildkit/control.ts'
import type { ReturnResultRequest } from '../../../../src/api/buildkit/gateway.ts'
import type { BuildMaterial, ContextFolder } from '../../../../src/api/engine/build-request.ts'
import type { Clock, Timer } from '../../../../src/base/clock.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { createDeferred, type Deferred } from '../../../engine/runtime/deferred.ts'
import type { CacheExchange } from '../../export/cache/cache-exchange.ts'
import type { Output } from '../../export/output.ts'
import type { FrontendOptions } from '../frontend/frontend-request.ts'
import { BuildProgress } from './build-progress.ts'

/** A client may ask for the progress a moment after the build has ended. */
const FORGET_MS = 30_000
/** Calls about a build may come before it, but not by much: nothing is kept for ids that no build gets. */
const START_LIMIT_MS = 30_000

/** One build of a client, which has several calls open for it: they name it by an id that the client chose. */
export interface ClientBuild {
  readonly progress: BuildProgress
  /** Ends the build if Control.Solve does not come, which cancels it. */
  startLimit: Timer
  /** Resolved by Control.Solve, which may come after calls that need what it says. */
  readonly opened: Deferred<void>
  /** Session that has the client's files. */
  session: string
  /** What its client last asked for, which the history shows. */
  frontend: string
  options: FrontendOptions
  outputs: readonly Output[]
  /** --cache-from and --cache-to. */
  cacheFrom: readonly BuildExporter[]
  cacheTo: readonly BuildExporter[]
  exchange: CacheExchange | undefined
  /** What the client grants the build with --allow. */
  entitlements: readonly string[]
  /** Images that the build has read. */
  readonly materials: Map<string, BuildMaterial>
  /** Images that were not here before the build. */
  readonly fresh: Set<string>
  readonly startedMs: number
  /** Images by the reference that the client got for them. */
  readonly images: Map<string, string>
  /** Sources that the client looks into, by reference. */
  readonly folders: Map<string, ContextFolder>
  /** What the client has made of the results: only now they are exported. */
  readonly returned: Deferred<ReturnResultRequest>
  /** Aborted when Control.Solve fails: the client's other calls then wait for nothing. */
  readonly stop: AbortController
}

/** Builds by their ids. Calls about one come in any order. */
export class ClientBuilds {
  readonly #clock: Clock
  readonly #builds = new Map<string, ClientBuild>()
  /** When builds have ended, by their ids. */
  readonly #ended = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get(ref: string): ClientBuild {
    this.#forget()
    let build = this.#builds.get(ref)
    if (build === undefined) {
      build = {
        progress: new BuildProgress(ref, this.#clock),
        startLimit: this.#clock.after(START_LIMIT_MS, () => this.#refuse(ref)),
        opened: createDeferred<void>(),
        session: '',
        frontend: '',
        options: {},
        outputs: [],
        cacheFrom: [],
        cacheTo: [],
        exchange: undefined,
        entitlements: [],
        materials: new Map(),
        fresh: new Set(),
        startedMs: this.#clock.nowMs(),
        images: new Map(),
        folders: new Map(),
        returned: createDeferred<ReturnResultRequest>(),
        stop: new AbortController(),
      }
      this.#builds.set(ref, build)
    }
    return build
  }

  /** Whether another build, running or just ended, keeps this image. */
  isUsedElsewhere(imageId: string, build: ClientBuild): boolean {
    return [...this.#builds.values()].some(each => each !== build && [...each.images.values()].includes(imageId))
  }

  #refuse(ref: string): void {
    this.#builds.get(ref)?.stop.abort(new ShoalError('failed-precondition', 'no-such-build', `no such job ${ref}`))
    void this.end(ref)
  }

  #forget(): void {
    const nowMs = this.#clock.nowMs()
    for (const [ref, endedMs] of this.#ended) {
      if (nowMs - endedMs < FORGET_MS) continue
      this.#ended.delete(ref)
      this.#builds.delete(ref)
    }
  }

  /** The build is over; its folders are removed. */
  async end(ref: string): Promise<void> {
    const build = this.#builds.get(ref)
    build?.progress.end()
    this.#ended.set(ref, this.#clock.nowMs())
    await build?.exchange?.[Symbol.asyncDispose]()
    for (const folder of build?.folders.values() ?? []) await folder[Symbol.asyncDispose]()
  }
}
