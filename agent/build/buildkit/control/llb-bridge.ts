import { open, readdir, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { SentFile } from '../../../../src/api/buildkit/filesync.ts'
import type { FrontendSolveRequest, FrontendSolveResponse } from '../../../../src/api/buildkit/gateway.ts'
import { LLBBRIDGE_RPC } from '../../../../src/api/buildkit/methods.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { ContextFolder } from '../../../../src/api/engine/build-request.ts'
import { abortable } from '../../../../src/base/abort.ts'
import { hasCode, ShoalError } from '../../../../src/base/errors.ts'
import { unaryHandler, type RpcContext, type RpcServer } from '../../../../src/base/rpc.ts'
import { checkSyntax } from '../../../dockerfile/syntax.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import type { Builder } from '../../../engine/engine.ts'
import { resolveInRoot } from '../../../engine/runtime/path-in-root.ts'
import { CacheExchange } from '../../export/cache/cache-exchange.ts'
import { buildPlatforms } from '../frontend/build-platforms.ts'
import { sourceOf } from '../frontend/definition.ts'
import { describeDockerfile } from '../frontend/describe-dockerfile.ts'
import { lentBy } from '../frontend/frontend.ts'
import { openSource } from '../frontend/open-folder.ts'
import type { BuildClient, ClientSessions } from '../session/client-session.ts'
import { goMode } from '../session/go-file-mode.ts'
import type { ClientBuild, ClientBuilds } from './client-builds.ts'

/** Header of calls about a build with the id that its client chose. */
const BUILD_HEADER = 'buildkit-controlapi-buildid'
/** What clients may use: each is a promise (docs/architecture/images-and-build.md). */
const FRONTEND_CAPABILITIES = [
  'solve.base',
  'return',
  'returnmap',
  'proto.refarray',
  'gateway.solve.metadata',
  'gateway.evaluate',
  'reference.output',
  'frontend.inputs',
  'frontend.caps',
  'readfile',
  'readdir',
  'statfile',
]
const OPERATION_CAPABILITIES = [
  'source.local',
  'source.local.includepatterns',
  'source.local.excludepatterns',
  'source.image',
  'source.git',
  'source.git.fullurl',
  'source.git.keepgitdir',
  'source.git.subdir',
  'source.git.checksum',
  'source.git.skipsubmodules',
  'source.git.mountsshsock',
  'source.git.knownsshhosts',
  'source.http',
  // Only to unpack a source.
  'file.base',
  'exec.meta.base',
  'platform',
  'meta.description',
  'constraints',
  'exporter.multiple',
  'exporter.image.attestations',
]
/** Clients take no larger messages. */
const READ_BYTES_MAX = 12 * 1024 * 1024

export interface BridgeParts {
  readonly builder: Builder
  readonly engine: BuilderParts
  readonly builds: ClientBuilds
  readonly sessions: ClientSessions
}

/** The calls by which a client has Dockerfiles built, and looks into sources before. */
export class LlbBridge {
  readonly #parts: BridgeParts

  constructor(parts: BridgeParts) {
    this.#parts = parts
  }

  register(server: RpcServer): void {
    const capabilities = (ids: readonly string[]): readonly { readonly id: string; readonly enabled: boolean }[] =>
      ids.map(id => ({ id, enabled: true }))
    const pong = {
      frontendCapabilities: capabilities(FRONTEND_CAPABILITIES),
      operationCapabilities: capabilities(OPERATION_CAPABILITIES),
    }
    server.handle(
      LLBBRIDGE_RPC.ping,
      unaryHandler(async () => pong),
    )
    server.handle(
      LLBBRIDGE_RPC.solve,
      unaryHandler((request, context) => this.#solve(request, context)),
    )
    server.handle(
      LLBBRIDGE_RPC.return,
      unaryHandler(async (request, context) => {
        this.#buildOf(context).returned.resolve(request)
        return {}
      }),
    )
    // Everything is built when its reference is given out.
    server.handle(
      LLBBRIDGE_RPC.evaluate,
      unaryHandler(async () => ({})),
    )
    server.handle(
      LLBBRIDGE_RPC.statFile,
      unaryHandler(async ({ ref, path }, context) => ({ stat: await statOf(this.#folderOf(ref, context), path) })),
    )
    server.handle(
      LLBBRIDGE_RPC.readDir,
      unaryHandler(async ({ ref, path }, context) => {
        const folder = this.#folderOf(ref, context)
        const names = await orMissing(path, async () => readdir(await resolveInRoot(folder.root, path)))
        return { entries: await Promise.all(names.sort().map(name => statOf(folder, join(path, name)))) }
      }),
    )
    server.handle(
      LLBBRIDGE_RPC.readFile,
      unaryHandler(async ({ ref, path, range }, context) => ({
        data: await readPart(this.#folderOf(ref, context), path, range),
      })),
    )
  }

  async #solve(
    { frontend, frontendOpt, frontendInputs, definition }: FrontendSolveRequest,
    context: RpcContext,
  ): Promise<FrontendSolveResponse> {
    const { builder, engine, sessions } = this.#parts
    const build = this.#buildOf(context)
    const signal = AbortSignal.any([context.signal, build.stop.signal])
    await abortable(build.opened.promise, signal)
    const client = await sessions.find(build.session, signal)
    client.onClose(() =>
      build.stop.abort(new ShoalError('unavailable', 'build-client-left', 'the client of the build has left')),
    )
    const { store, architecture } = engine
    const ownerOf = async (folder: string): Promise<BuildClient> => {
      const id = frontendOpt[`local-sessionid:${folder}`]
      return id === undefined ? client : sessions.find(id, signal)
    }
    const folderKeyOf = (owner: BuildClient): string => sessions.folderKeyOf(owner)
    const steps = build.progress
    const given = { build, steps, client, ownerOf, folderKeyOf, builder, engine, store, architecture }
    const parts = { ...given, inputs: frontendInputs }
    if (frontend === '') {
      if (definition === undefined) return {}
      const folders = { client, ownerOf, folderKeyOf, builder, engine, ...lentBy(parts, signal) }
      const id = `folder-${build.folders.size}`
      build.folders.set(id, await openSource(sourceOf(definition), folders, signal))
      return { result: { ref: { id, def: definition }, metadata: {} } }
    }
    Object.assign(build, { frontend, options: withoutUser(frontendOpt) })
    if (frontend !== 'dockerfile.v0') checkSyntax(frontendOpt['source'] ?? frontend)
    if (frontendOpt['requestid'] !== undefined) {
      const answer = Object.entries(await describeDockerfile(frontendOpt, parts, signal))
      return { result: { metadata: Object.fromEntries(answer.map(([name, text]) => [name, Buffer.from(text)])) } }
    }
    build.exchange ??= new CacheExchange(build.cacheFrom, { ...engine, progress: build.progress, client }, signal)
    return { result: await buildPlatforms(frontendOpt, parts, signal) }
  }

  #buildOf({ metadata }: RpcContext): ClientBuild {
    return this.#parts.builds.get(metadata[BUILD_HEADER] ?? '')
  }

  #folderOf(ref: string, context: RpcContext): ContextFolder {
    const folder = this.#buildOf(context).folders.get(ref)
    if (folder === undefined)
      throw new ShoalError(
        'not-implemented',
        'not-supported',
        `reading files of the result ${ref} is not supported by shoal; use docker build --output`,
      )
    return folder
  }
}

async function statOf({ root }: ContextFolder, path: string): Promise<SentFile> {
  const found = await orMissing(path, async () => stat(await resolveInRoot(root, path)))
  return make('SentFile', {
    path: basename(path),
    mode: goMode(found.isDirectory() ? 'directory' : 'file', found.mode),
    size: found.size,
    modifiedNanos: Math.floor(found.mtimeMs / 1000) * 1e9,
  })
}

async function readPart(
  { root }: ContextFolder,
  path: string,
  range: { readonly offset: number; readonly length: number } | undefined,
): Promise<Uint8Array> {
  const file = await orMissing(path, async () => open(await resolveInRoot(root, path)))
  try {
    const { size } = await file.stat()
    const offset = range?.offset ?? 0
    const length = Math.min(range === undefined ? size : range.length, Math.max(0, size - offset))
    if (length > READ_BYTES_MAX)
      throw new ShoalError('invalid-argument', 'bad-parameter', `${path} has more than ${READ_BYTES_MAX} bytes`)
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, offset)
    return buffer.subarray(0, bytesRead)
  } finally {
    await file.close()
  }
}

async function orMissing<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    if (!hasCode(error, 'ENOENT') && !hasCode(error, 'ENOTDIR')) throw error
    throw new ShoalError('not-found', 'no-such-path', `open ${path}: no such file or directory`, { cause: error })
  }
}

/** The history and attestations show the options, but no password in the address of a context. */
function withoutUser(options: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  const entries = Object.entries(options)
  return Object.fromEntries(entries.map(([name, value]) => [name, value.replace(/^(\w+:\/\/)[^/@]*@/, '$1')]))
}
