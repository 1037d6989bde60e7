import { mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import type { BuildCacheRecord, BuildMessage, BuildRequest, FolderSource } from '../../src/api/engine/build-request.ts'
import { hasCode, messageOf, ShoalError } from '../../src/base/errors.ts'
import { createHexId } from '../../src/base/ids.ts'
import { familiarKey, parseReference, referenceKey } from '../../src/api/engine/image-reference.ts'
import type { BuildPruneOptions } from '../engine/engine.ts'
import { parsePlatform } from '../engine/image/platform.ts'
import type { BuildSteps } from '../../src/api/engine/build-steps.ts'
import { removeTree } from '../disk/remove-tree.ts'
import { Build } from './classic/build.ts'
import { BuildCaches } from './build-caches.ts'
import { BuildArguments } from '../dockerfile/build-arguments.ts'
import { receiveContext, takeDockerfile, type BuildContext } from './build-context.ts'
import { planBuild } from './classic/build-plan.ts'
import type { BuilderParts, EngineBuilder } from '../engine/builder-parts.ts'
import type { BuildSession } from './build-session.ts'
import { BUILDKIT, CLASSIC, type Dialect } from './dialect.ts'
import type { GarbageSettings } from './garbage.ts'
import { KeptFolders } from './contexts/kept-folders.ts'
import { CacheMounts } from './run/cache-mounts.ts'
import { KeptDownloads } from './copy/kept-downloads.ts'
import { LayerChecksums } from './copy/layer-checksums.ts'
import { parseDockerfile, type ParsedDockerfile } from '../dockerfile/parse-dockerfile.ts'
import { receiveRemote } from './remote-context.ts'
import { CommandFailed } from './run/command-failed.ts'
import { Solver } from './solver/solver.ts'
import { StepRecords } from './solver/step-records.ts'
import { readStages } from './stages/read-stages.ts'
import { lentFolder } from './stages/source-folders.ts'
import { buildStages } from './stages/build-stages.ts'

/** Limit on concurrent builds, since each may hold a context and a container. Further ones are refused. */
const BUILDS_MAX = 64
/** Deployers leave the other places to admins. */
const DEPLOYER_BUILDS_MAX = 32

/** Runs this host's builds, by the classic API and by BuildKit's, and owns their caches. */
export class LocalBuilder implements EngineBuilder {
  readonly #parts: BuilderParts
  readonly #mounts: CacheMounts
  readonly #records: StepRecords
  readonly #caches: BuildCaches
  readonly #solver: Solver
  readonly #layerChecksums = new LayerChecksums()
  readonly #garbage: GarbageSettings
  readonly folders: KeptFolders
  readonly #running = new Map<string, AbortController>()
  /** By the token of each running build. */
  readonly #startedMs = new Map<string, number>()
  readonly #builds = new Map<string, Build>()
  readonly #heldImages = new Set<{ readonly imageId: string }>()

  /** @param collectHeap a full collection of this process's heap */
  constructor(
    parts: BuilderParts,
    garbage: GarbageSettings = { isEnabled: true },
    collectHeap = (): void => undefined,
  ) {
    this.#garbage = garbage
    this.#parts = parts
    this.#mounts = new CacheMounts(join(parts.root, 'cache'), parts.clock)
    this.#records = new StepRecords(join(parts.root, 'steps'), parts.store, parts.clock)
    const contextParts = { layers: parts.store.layers, kernel: parts.kernel }
    this.folders = new KeptFolders(join(parts.root, 'contexts'), contextParts, parts.clock, collectHeap)
    this.#caches = new BuildCaches(this.#mounts, this.#records, this.folders, parts.clock)
    this.#solver = new Solver(this.#records)
  }

  get #markers(): string {
    return join(this.#parts.root, 'running')
  }
  get #secrets(): string {
    return join(this.#parts.root, 'secrets')
  }

  async restore(): Promise<void> {
    const { containers, kernel } = this.#parts
    await mkdir(this.#markers, { recursive: true, mode: 0o700 })
    for (const mount of kernel.mounts.under(this.#secrets)) await kernel.mounts.unmount(mount)
    await rm(this.#secrets, { recursive: true, force: true })
    await this.#mounts.open()
    await this.#records.open()
    await this.folders.open()
    const tokens = new Set(await readdir(this.#markers))
    if (tokens.size === 0) return
    for (const container of await containers.list({ all: true })) {
      const name = container.Names?.[0]?.slice(1) ?? ''
      if (tokens.has(name.replace(/-\d+$/, ''))) await containers.remove(name, { force: true, volumes: true })
    }
    for (const token of tokens) await rm(join(this.#markers, token), { force: true })
  }

  async *build(request: BuildRequest, body: Readable, signal: AbortSignal): AsyncGenerator<BuildMessage, void> {
    const tags = [...new Set(request.tags.map(tag => referenceKey(parseReference(tag))))]
    using admitted = this.#admit(request, signal)
    const { token, signal: ending } = admitted
    try {
      await using context = await this.#receive(request, body, ending)
      const quiet: BuildMessage[] = []
      try {
        for await (const message of this.#messages(request, { context, tags, token, signal: ending })) {
          if (isResult(message)) {
            // Not after a failure: if the disk is full, the next command needs the room.
            context.removeLater?.()
            if (request.quiet) yield { stream: message.result }
          } else if (!request.quiet) yield message
          else if ('error' in message) yield* [...quiet, message]
          else quiet.push(message)
        }
      } catch (error) {
        if (quiet.length > 0) yield* quiet
        throw error
      }
    } catch (error) {
      throw ending.aborted ? ending.reason : error
    }
  }

  async solve(request: BuildRequest, body: Readable, steps: BuildSteps, signal: AbortSignal): Promise<string> {
    using admitted = this.#admit(request, signal)
    const { token, signal: ending } = admitted
    try {
      await using given = await this.#given(request, body, ending)
      const { context } = given
      const stages = readRequested(given.text, request, readStages)
      await using opened = await this.#open(request, token, ending, BUILDKIT)
      const id = await buildStages(stages, { ...opened, context, solver: this.#solver, steps })
      await this.#records.sync()
      return id
    } catch (error) {
      throw ending.aborted ? ending.reason : error
    } finally {
      // Failed builds fill the cache too, and a full disk may be why they fail.
      await this.#caches.collectGarbage(this.#parts.root, this.#garbage).catch((error: unknown) => {
        const step = steps.begin('[internal] collect garbage')
        step.log(`WARNING: ${messageOf(error)}\n`)
        step.end()
      })
    }
  }

  /** Counts a build as running until the disposal. @throws `too-many-builds`, `bad-platform` */
  #admit(request: BuildRequest, signal: AbortSignal): Disposable & Pick<BuildSession, 'token' | 'signal'> {
    const buildsMax = request.confinement === undefined ? BUILDS_MAX : DEPLOYER_BUILDS_MAX
    if (this.#running.size >= buildsMax)
      throw new ShoalError(
        'resource-exhausted',
        'too-many-builds',
        `${buildsMax} builds are running; wait for one to end`,
      )
    if (request.platform !== '')
      parsePlatform(request.platform, { os: 'linux', architecture: this.#parts.architecture })
    const token = `build-${createHexId(this.#parts.random).slice(0, 12)}`
    const cancel = new AbortController()
    const id = request.buildId === '' ? token : request.buildId
    this.#running.set(id, cancel)
    this.#startedMs.set(token, this.#parts.clock.nowMs())
    return {
      token,
      signal: AbortSignal.any([signal, cancel.signal]),
      [Symbol.dispose]: () => {
        this.#running.delete(id)
        this.#startedMs.delete(token)
      },
    }
  }

  get busySinceMs(): number | undefined {
    return this.#startedMs.size === 0 ? undefined : Math.min(...this.#startedMs.values())
  }

  holdImage(imageId: string): () => void {
    const hold = { imageId }
    this.#heldImages.add(hold)
    return () => void this.#heldImages.delete(hold)
  }

  userOf(imageId: string): string | undefined {
    if ([...this.#heldImages].some(hold => hold.imageId === imageId)) return 'build'
    return [...this.#builds].find(([, build]) => build.isUsing(imageId))?.[0]
  }

  async cancel(buildId: string): Promise<void> {
    this.#running.get(buildId)?.abort(new ShoalError('cancelled', 'build-cancelled', 'build cancelled'))
    await Promise.resolve()
  }

  async prune(
    options: BuildPruneOptions,
  ): Promise<{ readonly CachesDeleted: readonly string[] | null; readonly SpaceReclaimed: number }> {
    return this.#caches.prune(this.#parts.root, options)
  }

  usage(): Promise<readonly BuildCacheRecord[]> {
    return this.#caches.list()
  }

  /** Returns the build context. The body is not read when the request names a remote context. */
  async #receive(request: BuildRequest, body: Readable, signal: AbortSignal): Promise<BuildContext> {
    const contextParts = { layers: this.#parts.store.layers, kernel: this.#parts.kernel }
    if (request.remote === undefined) return receiveContext(body, contextParts)
    body.resume()
    return receiveRemote(request.remote, request.dockerfile, { ...contextParts, web: this.#parts.registry }, signal)
  }

  /** The Dockerfile and context of a request that has them, else of the archive in the body. */
  async #given(
    request: BuildRequest,
    body: Readable,
    signal: AbortSignal,
  ): Promise<AsyncDisposable & { readonly text: string; readonly context: FolderSource }> {
    const { context, dockerfileText: text } = request
    if (context !== undefined && text !== undefined)
      return { context, text, [Symbol.asyncDispose]: async () => undefined }
    const received = await this.#receive(request, body, signal)
    const dispose = async (): Promise<void> => received[Symbol.asyncDispose]()
    try {
      return {
        context: lentFolder(received),
        text: await this.#textOf(request, received),
        [Symbol.asyncDispose]: dispose,
      }
    } catch (error) {
      await dispose()
      throw error
    }
  }

  async *#messages(
    request: BuildRequest,
    given: {
      readonly context: BuildContext
      readonly tags: readonly string[]
      readonly token: string
      readonly signal: AbortSignal
    },
  ): AsyncGenerator<BuildMessage | Result, void> {
    const { images, store } = this.#parts
    const { dockerfile, instructions } = readRequested(await this.#textOf(request, given.context), request, read => ({
      dockerfile: read,
      instructions: planBuild(read, request),
    }))
    await using opened = await this.#open(request, given.token, given.signal, CLASSIC)
    const { session, args } = opened
    try {
      for (const warning of dockerfile.warnings) yield { stream: `\u001b[91m${warning}\u001b[0m` }
      const build = new Build({
        session,
        args,
        escape: dockerfile.escape,
        context: given.context,
        solver: this.#solver,
      })
      this.#builds.set(given.token, build)
      yield* build.run(instructions)
      const unused = args.unused()
      if (unused.length > 0)
        yield { stream: `[Warning] One or more build-args [${unused.join(' ')}] were not consumed\n` }
      if (build.imageId === '')
        throw new ShoalError('invalid-argument', 'no-result', 'No image was generated. Is your Dockerfile empty?')
      await store.noteUse(build.imageId, 'built')
      yield { stream: `Successfully built ${build.imageId.slice(7, 19)}\n` }
      for (const key of given.tags) {
        const colon = key.lastIndexOf(':')
        await images.tag(build.imageId, key.slice(0, colon), key.slice(colon + 1))
        yield { stream: `Successfully tagged ${familiarKey(key)}\n` }
      }
      yield { result: `${build.imageId}\n` }
    } catch (error) {
      if (!(error instanceof CommandFailed)) throw error
      yield { errorDetail: { code: error.exitCode, message: error.message }, error: error.message }
    } finally {
      this.#builds.delete(given.token)
    }
  }

  async #textOf({ dockerfile, dockerfileText }: BuildRequest, context: BuildContext): Promise<string> {
    return dockerfileText ?? (await takeDockerfile(context.root, dockerfile))
  }

  /** Dispose removes what the build keeps on disk while it runs. */
  async #open(
    request: BuildRequest,
    token: string,
    signal: AbortSignal,
    dialect: Dialect,
  ): Promise<AsyncDisposable & { readonly session: BuildSession; readonly args: BuildArguments }> {
    const { store, architecture, registry } = this.#parts
    const { confinement } = request
    const buildArgs = new Map(
      Object.entries(request.buildArgs).filter((entry): entry is [string, string] => entry[1] !== undefined),
    )
    const scratch = await store.layers.temporaryDirectory()
    const marker = join(this.#markers, token)
    await writeMarker(marker)
    let steps = 0
    return {
      args: new BuildArguments(buildArgs, architecture, dialect),
      session: {
        parts:
          confinement === undefined
            ? this.#parts
            : { ...this.#parts, registry: registry.guarded(confinement.checkTarget) },
        request,
        scratch,
        caches: this.#mounts,
        layerChecksums: this.#layerChecksums,
        downloads: new KeptDownloads(this.#records, store.layers, confinement?.stack),
        token,
        signal,
        next: () => ++steps,
      },
      [Symbol.asyncDispose]: async () => {
        await removeTree(scratch)
        await rm(marker, { force: true })
      },
    }
  }
}

/** Reads a Dockerfile. Errors name the file that the request does. */
function readRequested<T>(text: string, request: BuildRequest, read: (dockerfile: ParsedDockerfile) => T): T {
  try {
    return read(parseDockerfile(text))
  } catch (error) {
    if (!hasCode(error, 'bad-dockerfile') || request.dockerfile === '') throw error
    throw new ShoalError(
      'invalid-argument',
      'bad-dockerfile',
      messageOf(error).replace(/^failed to parse Dockerfile:/, () => `failed to parse ${request.dockerfile}:`),
      { cause: error },
    )
  }
}

/** The last message of a build, which `docker build -q` prints. */
interface Result {
  readonly result: string
}
function isResult(message: BuildMessage | Result): message is Result {
  return typeof message['result'] === 'string'
}

async function writeMarker(path: string): Promise<void> {
  await writeFile(path, '', { flush: true })
}
