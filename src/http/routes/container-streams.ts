import type { Duplex, Readable } from 'node:stream'
import type { AttachOptions, LogOptions } from '../../api/engine/engine-calls.ts'
import { ShoalError } from '../../base/errors.ts'
import { requireWebSocket, type ApiRequest } from '../server/api-request.ts'
import type { Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import { outputType } from '../server/stream-type.ts'

export interface Attachment {
  readonly tty: boolean
  readonly stream: Duplex
}

/** Streaming operations of the engine's Containers. */
export interface ContainerStreamsBackend {
  logs(ref: string, options: LogOptions): Promise<{ readonly tty: boolean; readonly stream: Readable }>
  attach(ref: string, options: AttachOptions): Promise<Attachment>
}

export function containerStreamRoutes(backend: ContainerStreamsBackend): readonly Route[] {
  return [
    route('GET', '/containers/{id}/logs', async (request): Promise<Reply> => {
      const { tty, stream } = await backend.logs(request.params.id ?? '', logOptions(request))
      return { kind: 'stream', contentType: outputType(tty, request.version), stream }
    }),
    route('POST', '/containers/{id}/attach', async (request): Promise<Reply> => {
      const options = attachOptions(request)
      const { tty, stream } = await backend.attach(request.params.id ?? '', options)
      return {
        kind: 'hijack',
        contentType: outputType(tty, request.version),
        stream,
        input: options.stdin && options.stream,
      }
    }),
    route('GET', '/containers/{id}/attach/ws', async (request): Promise<Reply> => {
      requireWebSocket(request)
      const { stream } = await backend.attach(request.params.id ?? '', webSocketOptions(request))
      return { kind: 'websocket', stream }
    }),
  ]
}

/** Parses log parameters, also for services and tasks. @throws ShoalError `bad-parameter` when no stream is selected */
export function logOptions({ query }: ApiRequest): LogOptions {
  const stdout = query.flag('stdout')
  const stderr = query.flag('stderr')
  if (!stdout && !stderr)
    throw new ShoalError('invalid-argument', 'bad-parameter', 'Bad parameters: you must choose at least one stream')
  const tail = tailOf(query.text('tail'))
  const since = query.optional('since')
  const until = query.optional('until')
  return {
    stdout,
    stderr,
    follow: query.flag('follow'),
    timestamps: query.flag('timestamps'),
    details: query.flag('details'),
    ...(tail === undefined ? {} : { tail }),
    ...(since === undefined || since === '0' ? {} : { since }),
    ...(until === undefined || until === '0' ? {} : { until }),
  }
}

/** "all", negative and invalid numbers mean the whole log, as in Docker. */
function tailOf(text: string): number | undefined {
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined
}

function attachOptions({ query }: ApiRequest): AttachOptions {
  const detachKeys = query.optional('detachKeys')
  return {
    stdin: query.flag('stdin'),
    stdout: query.flag('stdout'),
    stderr: query.flag('stderr'),
    logs: query.flag('logs'),
    stream: query.flag('stream'),
    ...(detachKeys === undefined ? {} : { detachKeys }),
  }
}

/** Converts the parameters of a WebSocket attach to those of an ordinary one. */
export function webSocketQuery(request: ApiRequest): string {
  const entries = Object.entries(webSocketOptions(request)).map(([name, value]) => [name, String(value)])
  return new URLSearchParams(Object.fromEntries(entries) as Readonly<Record<string, string>>).toString()
}

/** Old clients select no streams on a WebSocket, and expect all. */
function webSocketOptions(request: ApiRequest): AttachOptions {
  const options = attachOptions(request)
  if (options.stdin || options.stdout || options.stderr) return { ...options, stream: true }
  return { ...options, stdin: true, stdout: true, stderr: true, stream: true }
}
