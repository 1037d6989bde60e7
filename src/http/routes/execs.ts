import { Duplex, Readable, Writable } from 'node:stream'
import type { ExecConfig } from '../../api/engine/engine-calls.ts'
import { STREAM, streamFrame } from '../../api/engine/stream-frame.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import { EXEC_CREATE, EXEC_START } from '../json/container-shapes.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { empty, json, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import { outputType } from '../server/stream-type.ts'
import type { Attachment } from './container-streams.ts'
import { terminalSize, type TerminalSize } from './terminal-size.ts'

/** Implemented by the engine's Execs. */
export interface ExecsBackend {
  create(containerRef: string, config: ExecConfig): Promise<{ readonly Id: string }>
  start(
    id: string,
    options: { readonly detach: boolean; readonly tty: boolean; readonly size?: TerminalSize },
  ): Promise<Attachment | undefined>
  inspect(id: string, options?: { readonly wait: boolean }): Promise<Readonly<Record<string, unknown>>>
  resize(id: string, size: TerminalSize): Promise<void>
}

interface CreateBody {
  readonly User?: string
  readonly Privileged?: boolean
  readonly Tty?: boolean
  readonly AttachStdin?: boolean
  readonly AttachStdout?: boolean
  readonly AttachStderr?: boolean
  readonly DetachKeys?: string
  readonly Env?: readonly string[]
  readonly WorkingDir?: string
  readonly Cmd?: readonly string[]
}
interface StartBody {
  readonly Detach?: boolean
  readonly Tty?: boolean
  readonly ConsoleSize?: readonly number[]
}

export function execRoutes(backend: ExecsBackend): readonly Route[] {
  return [
    route('POST', '/containers/{id}/exec', async request => {
      const config = readConfig(await request.json<CreateBody>(EXEC_CREATE))
      return json(await backend.create(request.params.id ?? '', config), 201)
    }),
    route('POST', '/exec/{id}/start', request => start(backend, request)),
    route('GET', '/exec/{id}/json', async ({ params, query }) =>
      json(await backend.inspect(params.id ?? '', { wait: query.flag('wait') })),
    ),
    route('POST', '/exec/{id}/resize', async ({ params, query }) => {
      await backend.resize(params.id ?? '', terminalSize(query))
      return empty(200)
    }),
  ]
}

async function start(backend: ExecsBackend, request: ApiRequest): Promise<Reply<void>> {
  const {
    Detach: detach = false,
    Tty: tty = false,
    ConsoleSize,
  } = (await request.optionalJson<StartBody>(EXEC_START)) ?? {}
  const [height, width] = ConsoleSize ?? []
  const size = height === undefined || width === undefined ? {} : { size: { height, width } }
  const attachment = await backend.start(request.params.id ?? '', { detach, tty, ...size }).catch((error: unknown) => {
    if (detach || !isStartedBefore(error)) throw error
    return { tty, stream: outputOf(`${messageOf(error)}\r\n`, tty) }
  })
  if (attachment === undefined) return empty(200)
  return {
    kind: 'hijack',
    contentType: outputType(attachment.tty, request.version),
    stream: attachment.stream,
    input: true,
  }
}

/**
 * A second start reports the error in its output, as dockerd does: `docker compose watch` starts each exec twice, and
 * would fail on an error status.
 */
function isStartedBefore(error: unknown): boolean {
  return hasCode(error, 'exec-running') || hasCode(error, 'exec-ended')
}

function outputOf(text: string, tty: boolean): Duplex {
  const output = Buffer.from(text)
  return Duplex.from({
    readable: Readable.from([tty ? output : streamFrame(STREAM.stdout, output)]),
    writable: new Writable({ write: (_chunk, _encoding, done) => done() }),
  })
}

function readConfig(body: CreateBody): ExecConfig {
  if (body.Cmd === undefined || body.Cmd.length === 0)
    throw new ShoalError('invalid-argument', 'bad-parameter', 'No exec command specified')
  return {
    cmd: body.Cmd,
    attachStdin: body.AttachStdin ?? false,
    attachStdout: body.AttachStdout ?? false,
    attachStderr: body.AttachStderr ?? false,
    tty: body.Tty ?? false,
    env: body.Env ?? [],
    privileged: body.Privileged ?? false,
    ...(body.WorkingDir ? { workingDir: body.WorkingDir } : {}),
    ...(body.User ? { user: body.User } : {}),
    ...(body.DetachKeys ? { detachKeys: body.DetachKeys } : {}),
  }
}
