import { existsSync } from 'node:fs'
import { chown, mkdtemp, rm } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { Socket } from 'node:net'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { make } from '../../../api/codec/codec.ts'
import type { SyncResult } from '../../../api/generated/follow.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Caller } from '../../../http/server/caller.ts'
import type { HttpServer } from '../../../http/server/http-server.ts'
import { DEPLOY_CHECKOUT_COMMAND, type DeployRequest } from '../model/deploy-request.ts'
import { WORK_TREE_PATH } from './checkout.ts'
import { runInSandbox, SANDBOX_UID, type Mount } from './sandbox.ts'

const DEPLOY_TIMEOUT_MS = 2 * 3_600_000
const HEAP_MIB_MAX = 1_024
const RESULT_BYTES_MAX = 2 ** 20
const HEADER_BYTES_MAX = 256 * 1024
const SANDBOX_API_SOCKET = '/api.sock'
/** Library folders that Node.js needs in the sandbox. The last is for Debian's build of Node.js. */
const LIBRARY_FOLDERS = ['/lib', '/lib64', '/usr/lib', '/usr/lib64', '/usr/share/nodejs']

export interface DeployDeps {
  readonly server: Pick<HttpServer, 'serve'>
  /** Mount point for the sandbox's root. API sockets are created next to it. */
  readonly root: string
  readonly clock: Clock
}

/**
 * Runs `shoal up` in a sandbox with the commit's files and an API socket. The socket grants the deployer role for this
 * stack, or the admin role if the source is trusted.
 * @throws the signal's reason
 */
export async function deployCheckout(
  deps: DeployDeps,
  tree: string,
  request: Omit<DeployRequest, 'tree'>,
  signal: AbortSignal,
): Promise<SyncResult> {
  const rights = request.source.isTrusted
    ? { role: 'admin' as const }
    : { role: 'deployer' as const, stacks: [request.stack] }
  await using api = await serveApiAs(
    { ...rights, via: 'git', name: () => `commit ${request.commit.id.slice(0, 7)}` },
    deps,
  )
  const { main, mounts } = locateCli()
  const node = [process.execPath, '--no-warnings', `--max-old-space-size=${HEAP_MIB_MAX}`, '--', main]
  const sandbox = {
    root: deps.root,
    mounts: [...mounts, { from: tree, at: WORK_TREE_PATH }, { from: api.path, at: SANDBOX_API_SOCKET }],
    hasNetwork: false,
  }
  const timeout = new AbortController()
  const timer = deps.clock.after(DEPLOY_TIMEOUT_MS, () => timeout.abort())
  try {
    const { status, stdout, stderr } = await runInSandbox(
      [...node, '-H', `unix://${SANDBOX_API_SOCKET}`, DEPLOY_CHECKOUT_COMMAND],
      sandbox,
      {
        signal: AbortSignal.any([signal, timeout.signal]),
        stdoutBytesMax: RESULT_BYTES_MAX,
        input: JSON.stringify({ ...request, tree: WORK_TREE_PATH } satisfies DeployRequest),
      },
    )
    if (status === 0) return make('SyncResult', JSON.parse(stdout) as Partial<SyncResult>)
    return make('SyncResult', {
      reason: `The deployment has ended with status ${status}.`,
      output: stderr,
      retry: 'twice',
    })
  } catch (error) {
    if (!timeout.signal.aborted) throw error
    return make('SyncResult', { reason: 'The build or the rollout has not ended within two hours.' })
  } finally {
    timer.cancel()
  }
}

async function serveApiAs(
  caller: Caller,
  { server, root }: DeployDeps,
): Promise<AsyncDisposable & { readonly path: string }> {
  const folder = await mkdtemp(`${root}-`)
  const path = join(folder, 's')
  const sockets = new Set<Socket>()
  const listener = createServer({ maxHeaderSize: HEADER_BYTES_MAX, requestTimeout: 0 })
  listener.keepAliveTimeout = 0
  listener.on('request', (incoming, response) => void server.serve(incoming, response, caller))
  listener.on('connection', socket => sockets.add(socket.once('close', () => sockets.delete(socket))))
  const close = async (): Promise<void> => {
    listener.close()
    for (const socket of sockets) socket.destroy()
    await rm(folder, { recursive: true, force: true })
  }
  try {
    await new Promise<void>((resolve, reject) => listener.on('error', reject).listen(path, resolve))
    await chown(path, SANDBOX_UID, SANDBOX_UID)
  } catch (error) {
    await close()
    throw error
  }
  return { path, [Symbol.asyncDispose]: close }
}

/**
 * Finds the CLI of this daemon's build (`dist` or `bundle`), and the mounts that it needs in a sandbox. The build's
 * root is derived from this file's depth in the source tree.
 */
function locateCli(): { readonly main: string; readonly mounts: readonly Mount[] } {
  const build = fileURLToPath(new URL('../../../..', import.meta.url)).replace(/\/$/, '')
  const top = dirname(build)
  const starter = join(top, 'deploy/bin/cli.cjs')
  // npm may have hoisted the dependencies into the parent folder of Shoal's package.
  const packages = [join(top, 'node_modules'), dirname(top)].find(folder => existsSync(join(folder, 'koffi'))) ?? []
  const shoalPaths = [process.execPath, build, starter, join(top, 'package.json'), packages].flat()
  const paths = [...LIBRARY_FOLDERS, ...shoalPaths]
  const outermost = paths.filter(path => !paths.some(other => path.startsWith(`${other}/`)))
  return {
    main: basename(build) === 'bundle' ? starter : join(build, 'src/cli/main.js'),
    mounts: outermost.map(from => ({ from })),
  }
}
