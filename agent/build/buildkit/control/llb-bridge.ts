import { open, readdir, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { make } from '../../../../src/api/codec/codec.ts'
import type { ContextFolder } from '../../../../src/api/engine/build-request.ts'
import type { SentFile } from '../../../../src/api/generated/buildkit/filesync.ts'
import type { BuildCapability } from '../../../../src/api/generated/buildkit/gateway.ts'
import { LLBBRIDGE_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { unaryHandler, type RpcContext, type RpcServer } from '../../../../src/base/rpc.ts'
import { resolveInRoot } from '../../../engine/runtime/path-in-root.ts'
import { goMode } from '../session/go-file-mode.ts'
import { runInBuild, type ClientBuild, type ClientBuilds } from './client-builds.ts'
import { keepingUnknownFields } from './known-fields.ts'
import { notSupported } from './option-table.ts'
import { solveFrontend, type SolveDeps } from './solve-frontend.ts'

/** The header that carries the client-chosen build id. */
export const BUILD_HEADER = 'buildkit-controlapi-buildid'
/** Clients take no larger messages. */
const READ_BYTES_MAX = 12 * 1024 * 1024

/** Capabilities advertised to clients, which rely on each one (docs/architecture/images-and-build.md). */
const FRONTEND_CAPABILITIES = enabled([
  'solve.base',
  'return',
  'returnmap',
  'proto.refarray',
  'gateway.solve.metadata',
  'gateway.evaluate',
  'reference.output',
  'frontend.inputs',
  'frontend.caps',
  'importcaches',
  'readfile',
  'readdir',
  'statfile',
])

const OPERATION_CAPABILITIES = enabled([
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
  'source.policy',
  'source.policy.session',
  // File operations are supported only for unpacking a source.
  'file.base',
  'exec.meta.base',
  'exec.meta.linux.resources',
  'platform',
  'meta.description',
  'constraints',
  'exporter.multiple',
  'exporter.image.attestations',
  'gc.freespacefilter',
  // These cache backends are unsupported. They are advertised so that Shoal can tell the user so: otherwise buildx
  // silently drops such caches.
  'cache.gha',
  'cache.s3',
])

export interface BridgeDeps extends SolveDeps {
  readonly builds: ClientBuilds
}

/** BuildKit's LLBBridge service, through which a client builds Dockerfiles and inspects sources beforehand. */
export class LlbBridge {
  readonly #deps: BridgeDeps

  constructor(deps: BridgeDeps) {
    this.#deps = deps
  }

  register(server: Pick<RpcServer, 'handle'>): void {
    const pong = { frontendCapabilities: FRONTEND_CAPABILITIES, operationCapabilities: OPERATION_CAPABILITIES }
    server.handle(
      LLBBRIDGE_RPC.ping,
      unaryHandler(async () => pong),
    )
    server.handle(
      keepingUnknownFields(LLBBRIDGE_RPC.solve, 'FrontendSolveRequest'),
      unaryHandler((request, context) => {
        const build = this.#buildOf(context)
        const signal = AbortSignal.any([context.signal, build.stop.signal])
        return runInBuild(build, () => solveFrontend(request, build, this.#deps, signal))
      }),
    )
    server.handle(
      keepingUnknownFields(LLBBRIDGE_RPC.return, 'ReturnResultRequest'),
      unaryHandler(async (request, context) => {
        this.#buildOf(context).returned.resolve(request)
        return {}
      }),
    )
    // Nothing to evaluate: a result is fully built before its reference is returned.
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
      unaryHandler(async ({ ref, path, includePattern }, context) => {
        if (includePattern !== '') throw notSupported('a pattern for the files of a directory (IncludePattern)')
        const folder = this.#folderOf(ref, context)
        const names = await withNotFoundError(path, async () => readdir(await resolveInRoot(folder.root, path)))
        return { entries: await Promise.all(names.sort().map(name => statOf(folder, join(path, name)))) }
      }),
    )
    server.handle(
      LLBBRIDGE_RPC.readFile,
      unaryHandler(async ({ ref, path, range }, context) => ({
        data: await readRange(this.#folderOf(ref, context), path, range),
      })),
    )
  }

  #buildOf({ metadata }: RpcContext): ClientBuild {
    return this.#deps.builds.get(metadata[BUILD_HEADER] ?? '')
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
  const found = await withNotFoundError(path, async () => stat(await resolveInRoot(root, path)))
  return make('SentFile', {
    path: basename(path),
    mode: goMode(found.isDirectory() ? 'directory' : 'file', found.mode),
    size: found.size,
    modifiedNanos: Math.floor(found.mtimeMs / 1000) * 1e9,
  })
}

async function readRange(
  { root }: ContextFolder,
  path: string,
  range: { readonly offset: number; readonly length: number } | undefined,
): Promise<Uint8Array> {
  const file = await withNotFoundError(path, async () => open(await resolveInRoot(root, path)))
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

async function withNotFoundError<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code !== 'ENOENT' && code !== 'ENOTDIR') throw error
    throw new ShoalError('not-found', 'no-such-path', `open ${path}: no such file or directory`, { cause: error })
  }
}

function enabled(ids: readonly string[]): readonly BuildCapability[] {
  return ids.map(id => ({ id, enabled: true }))
}
