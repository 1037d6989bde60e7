import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { comparePaths } from '../../agent/build/contexts/listed-file.ts'
import type { FilePacket } from '../../src/api/generated/buildkit/filesync.ts'
import { CONTROL_RPC, FILE_SYNC_RPC, LLBBRIDGE_RPC, SECRETS_RPC } from '../../src/api/generated/buildkit/methods.ts'
import { make } from '../../src/api/codec/codec.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { unaryHandler } from '../../src/base/rpc.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { fixedCredentials } from '../../src/platform/rpc/credentials-source.ts'
import { GrpcServer } from '../../src/platform/rpc/grpc-server.ts'
import { SocketClient } from '../../src/platform/rpc/socket-client.ts'

const DIRECTORY = 0x80000000 + 0o755

/** Both ends of a TCP connection. */
async function connected(): Promise<readonly [Socket, Socket]> {
  const listener = createServer().listen(0, '127.0.0.1')
  await once(listener, 'listening')
  const accepted = once(listener, 'connection') as Promise<[Socket]>
  const opened = connect((listener.address() as { port: number }).port, '127.0.0.1')
  const [[other]] = await Promise.all([accepted, once(opened, 'connect')])
  listener.close()
  return [opened, other]
}

export interface ClientFiles {
  /** Path -> contents; undefined for a directory. */
  readonly context: Readonly<Record<string, string | Buffer | undefined>>
  readonly secrets?: Readonly<Record<string, string>>
  /** The client's name for the folder with the files. */
  readonly folderKey?: string
  /** Gets the paths of files whose contents are sent. */
  readonly sent?: string[]
}

function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`)
}

/** What a build asks its client for: a session's methods, with files in memory. Patterns are plain names. */
function serveFiles(server: GrpcServer, { context, secrets = {}, sent = [] }: ClientFiles): void {
  server.handle(FILE_SYNC_RPC.diffCopy, async function* (packets, { metadata }) {
    const wanted = (metadata['followpaths'] ?? metadata['include-patterns'])?.split(', ')
    const excluded = metadata['exclude-patterns']?.split(', ') ?? []
    const files = Object.entries(context)
      .sort(([a], [b]) => comparePaths(a, b))
      .filter(
        ([path]) =>
          (wanted?.some(name => isWithin(path, name) || isWithin(name, path)) ?? true) &&
          !excluded.some(name => isWithin(path, name)),
      )
    const packet = (value: Partial<FilePacket>): FilePacket => make('FilePacket', value)
    for (const [path, data] of files)
      yield packet({
        stat: make('SentFile', { path, mode: data === undefined ? DIRECTORY : 0o644, size: data?.length ?? 0 }),
      })
    yield packet({})
    for await (const { type, id } of packets) {
      if (type === 3) {
        yield packet({ type: 3 })
        return
      }
      const [path = '', contents = ''] = files[id] ?? []
      sent.push(path)
      const data = Buffer.from(contents)
      for (let at = 0; at < data.length; at += 32_768)
        yield packet({ type: 2, id, data: data.subarray(at, at + 32_768) })
      yield packet({ type: 2, id })
    }
  })
  server.handle(
    SECRETS_RPC.getSecret,
    unaryHandler(async ({ id }) => {
      const secret = secrets[id]
      if (secret === undefined) throw new ShoalError('not-found', 'no-such-object', `secret ${id} not found`)
      return { data: Buffer.from(secret) }
    }),
  )
}

export interface BuildApi {
  serve(connection: Socket): void
  addSession(id: string, connection: Socket, folderKey: string): void
}

/**
 * A build by BuildKit's API: call by call as buildx makes it, or in one call as other programs do.
 * @returns the steps with their logs, and the answer
 */
export async function buildAsClient(
  api: BuildApi,
  files: ClientFiles,
  options: Readonly<Record<string, string>>,
  tag: string,
  { isOneCall } = { isOneCall: false },
): Promise<{
  readonly steps: readonly string[]
  readonly logs: string
  readonly response: Readonly<Record<string, string>>
}> {
  const session = new GrpcServer({ credentials: fixedCredentials({ rootCertsPem: '' }), logger: new MemoryLogger() })
  serveFiles(session, files)
  const [control, controlOfDaemon] = await connected()
  const [own, ownOfDaemon] = await connected()
  api.serve(controlOfDaemon)
  using client = new SocketClient(control)
  session.accept(own)
  api.addSession('session 1', ownOfDaemon, files.folderKey ?? '')
  try {
    const ref = `build ${tag}`
    const metadata = { 'buildkit-controlapi-buildid': ref }
    const names = new Map<string, string>()
    let logs = ''
    const watching = (async () => {
      const request = async function* () {
        yield { ref }
      }
      for await (const { vertexes, logs: lines } of client.stream(CONTROL_RPC.status, request())) {
        for (const { digest, name, cached, error } of vertexes)
          names.set(digest, `${name}${cached ? ' CACHED' : ''}${error === '' ? '' : ` ERROR ${error}`}`)
        for (const { data } of lines) logs += Buffer.from(data).toString()
      }
    })()
    const request = { ref, session: 'session 1', exporters: [{ type: 'moby', attrs: { name: tag } }] }
    const frontend = isOneCall ? { frontend: 'dockerfile.v0', frontendAttrs: options } : {}
    const solved = client.unary(CONTROL_RPC.solve, make('ControlSolveRequest', { ...request, ...frontend }))
    solved.catch(() => undefined)
    if (!isOneCall) {
      const solve = make('FrontendSolveRequest', { frontend: 'dockerfile.v0', frontendOpt: options })
      const answer = await client.unary(LLBBRIDGE_RPC.solve, solve, { metadata }).catch((error: Error) => error)
      const result = answer instanceof Error ? { error: { code: 2, message: answer.message } } : answer
      await client.unary(LLBBRIDGE_RPC.return, make('ReturnResultRequest', result), { metadata })
    }
    const { exporterResponse } = await solved
    await watching
    return { steps: [...names.values()], logs, response: exporterResponse }
  } finally {
    await session[Symbol.asyncDispose]()
  }
}
