import type { Socket } from 'node:net'
import { CHECK_AGENT } from './proxy/access-log.ts'
import type { FaultyTask } from '../model/ingress-check-json.ts'
import { abortable } from '../../../base/async/abort.ts'
import type { Clock } from '../../../base/clock.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import { connected, secured, type OpenSocket } from './probe-socket.ts'

const TASK_TIMEOUT_MS = 4_000
/** The preface of HTTP/2 and an empty SETTINGS frame (RFC 9113, section 3.4). */
const H2_PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0'
const H2_SETTINGS = /^\0[^]{2}\x04/

export interface TaskPort {
  readonly address: string
  readonly port: number
}

export interface TaskProbeParts {
  readonly open: OpenSocket
  readonly clock: Clock
  readonly signal: AbortSignal
}

/** Undefined if the task accepts a connection. */
export async function portFault(
  { address, port }: TaskPort,
  { open, clock, signal }: TaskProbeParts,
): Promise<'refuses' | 'unreachable' | undefined> {
  using deadline = new Deadline(clock, TASK_TIMEOUT_MS, signal)
  try {
    await connected(open(address, port), deadline.signal)
    return undefined
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ECONNRESET') return undefined
    return code === 'ECONNREFUSED' ? 'refuses' : 'unreachable'
  }
}

/**
 * Undefined if the task speaks this protocol. No path is requested, since these connections go round the route's
 * guards.
 */
export async function protocolFault(
  { address, port }: TaskPort,
  { protocol, host }: { readonly protocol: string; readonly host: string },
  { open, clock, signal }: TaskProbeParts,
): Promise<FaultyTask['Fault'] | undefined> {
  const attempt = async (talk: (socket: Socket, signal: AbortSignal) => Promise<string>): Promise<string> => {
    using deadline = new Deadline(clock, TASK_TIMEOUT_MS, signal)
    try {
      return await talk(await connected(open(address, port), deadline.signal), deadline.signal)
    } catch {
      return ''
    }
  }
  const reply = (text: string): Promise<string> =>
    attempt((socket, inner) => abortable(firstReply(socket, text), inner))
  const speaksTls = async (): Promise<boolean> =>
    (await attempt((socket, inner) => secured(socket, host, ['h2', 'http/1.1'], inner).then(() => 'yes'))) !== ''
  const speaksH2 = async (): Promise<boolean> => H2_SETTINGS.test(await reply(H2_PREFACE))
  if (protocol === 'https' && (await speaksTls())) return undefined
  if (protocol === 'h2c' && (await speaksH2())) return undefined
  const request = `OPTIONS * HTTP/1.1\r\nHost: ${host}\r\nUser-Agent: ${CHECK_AGENT}\r\nConnection: close\r\n\r\n`
  const status = /^HTTP\/1\.\d (\d+)/.exec(await reply(request))?.[1]
  // Many servers for HTTPS answer plain HTTP with 400.
  if ((status === undefined || status === '400') && protocol !== 'https' && (await speaksTls())) return 'https'
  if (status !== undefined) return protocol === 'http' ? undefined : 'http'
  return protocol !== 'h2c' && (await speaksH2()) ? 'h2c' : 'mute'
}

async function firstReply(socket: Socket, text: string): Promise<string> {
  return new Promise(resolve => {
    socket.once('data', (bytes: Buffer) => resolve(bytes.toString('latin1', 0, 20))).once('close', () => resolve(''))
    socket.write(text, 'latin1')
  })
}
