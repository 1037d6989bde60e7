/** The ways to use a container as a filter. */
import { once } from 'node:events'
import { request } from 'node:http'
import { Readable, Writable, type Duplex } from 'node:stream'
import { createWebSocketStream, WebSocket } from 'ws'
import { FrameParser } from '../../../../../agent/engine/runtime/monitor-frames.ts'
import { EngineClient } from '../../../../support/engine-client.ts'
import { commandFilter, type Filter } from '../../../../support/paced-streams.ts'
import { eventually } from '../../../../support/until.ts'

const SOON_MS = 60_000
/** Terminals and WebSockets handle input byte by byte. */
const SMALL_BYTES = 10_000_000

/** Where a client connects to, and where its container runs. */
export interface Way {
  /** The client's program, with the flags that name the daemon. */
  readonly client: readonly string[]
  /** Socket of the daemon that the client reaches. */
  readonly socket: string
  /** Starts a container whose input stays open. @returns its id */
  start(command: readonly string[]): Promise<string>
  /** A running container for execs. */
  readonly idle: string
  readonly isDockerd: boolean
}

export interface Command {
  /** Whether the process sees no end of its input, and so has to end by itself. */
  readonly keepsInputOpen?: boolean
  /** If less than that of the others. */
  readonly bytes?: number
  /** @param script of the process, which passes its input on */
  open(way: Way, script: string): Promise<Filter>
}

const QUIET = { NetworkMode: 'none', LogConfig: { Type: 'none' } }

export async function create(socket: string, Cmd: readonly string[], more: object = {}): Promise<string> {
  const config = { Image: 'busybox', Cmd, OpenStdin: true, HostConfig: QUIET, ...more }
  return (await new EngineClient(socket).post<{ readonly Id: string }>('/containers/create', config)).Id
}

export async function startLocally(socket: string, command: readonly string[]): Promise<string> {
  const id = await create(socket, command)
  await new EngineClient(socket).post(`/containers/${id}/start`)
  return id
}

/** Starts the task of a new service on a worker. */
export async function startOnWorker(socket: string, Command: readonly string[]): Promise<string> {
  const api = new EngineClient(socket)
  const { ID } = await api.post<{ readonly ID: string }>('/services/create', {
    TaskTemplate: {
      ContainerSpec: { Image: 'busybox', Command, OpenStdin: true },
      Placement: { Constraints: ['node.role==worker'] },
      RestartPolicy: { Condition: 'none' },
      LogDriver: { Name: 'none' },
    },
  })
  type Task = {
    readonly Status: { readonly State: string; readonly ContainerStatus: { readonly ContainerID: string } }
  }
  return eventually('the task runs', SOON_MS, async () => {
    const filters = encodeURIComponent(JSON.stringify({ service: [ID] }))
    const [task] = await api.get<readonly Task[]>(`/tasks?filters=${filters}`)
    return task?.Status.State === 'running' ? task.Status.ContainerStatus.ContainerID : undefined
  })
}

function connectionFilter(connection: Duplex): Filter {
  const ended = new Promise<string>(resolve => connection.once('close', () => resolve('closed')))
  return { input: connection, output: connection, ended, isConnection: true, kill: () => void connection.destroy() }
}

/** By the API, since the CLIs want a terminal of their own for it. */
async function execOnTerminal({ socket, idle }: Way, script: string): Promise<Filter> {
  const { Id } = await new EngineClient(socket).post<{ readonly Id: string }>(`/containers/${idle}/exec`, {
    Cmd: ['sh', '-c', `stty raw -echo; printf .; ${script}`],
    Tty: true,
    AttachStdin: true,
    AttachStdout: true,
  })
  const headers = { connection: 'Upgrade', upgrade: 'tcp', 'content-type': 'application/json' }
  const asked = request({ socketPath: socket, method: 'POST', path: `/exec/${Id}/start`, headers })
  const [, connection, head] = (await once(asked.end('{"Tty":true}'), 'upgrade')) as [unknown, Duplex, Buffer]
  // The dot says that the terminal is raw.
  while (head.length === 0 && connection.read(1) === null) await once(connection, 'readable')
  return connectionFilter(connection)
}

async function attachByWebSocket(way: Way, script: string): Promise<Filter> {
  const id = await way.start(['sh', '-c', script])
  const path = `/v1.44/containers/${id}/attach/ws?stream=1&stdin=1&stdout=1`
  const client = new WebSocket(`ws+unix:${way.socket}:${path}`, { origin: 'http://localhost' })
  const connection = createWebSocketStream(client)
  connection.on('error', () => undefined)
  await once(client, 'open')
  // A write that fails after the process's end must not discard unread output.
  const input = new Writable({ write: (chunk: Buffer, _, done) => client.send(chunk, done) })
  const filter = { ...connectionFilter(connection), input }
  return way.isDockerd ? filter : { ...filter, output: Readable.from(withoutHeaders(connection)) }
}

/** Unlike dockerd, Shoal keeps standard output and errors apart on a WebSocket too. */
async function* withoutHeaders(output: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  const parser = new FrameParser()
  for await (const chunk of output) for (const { body } of parser.push(chunk)) yield body
}

export const COMMANDS = {
  'run -i': {
    open: async ({ client }, script) =>
      commandFilter([...client, 'run', '-i', '--network=none', '--log-driver=none', 'busybox', 'sh', '-c', script]),
  },
  'start -ai': {
    open: async ({ client, socket }, script) => {
      const id = await create(socket, ['sh', '-c', script], { StdinOnce: true })
      return commandFilter([...client, 'start', '-ai', id])
    },
  },
  attach: {
    keepsInputOpen: true,
    open: async (way, script) =>
      commandFilter([...way.client, 'attach', '--sig-proxy=false', await way.start(['sh', '-c', script])]),
  },
  'exec -i': {
    open: async ({ client, idle }, script) => commandFilter([...client, 'exec', '-i', idle, 'sh', '-c', script]),
  },
  'exec -it': { keepsInputOpen: true, bytes: SMALL_BYTES, open: execOnTerminal },
  'attach/ws': { keepsInputOpen: true, bytes: SMALL_BYTES, open: attachByWebSocket },
} satisfies Record<string, Command>
