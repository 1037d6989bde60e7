/** Probes one task directly, past the proxy. */
import type { Socket } from 'node:net'
import { abortable } from '../../../base/async/abort.ts'
import type { Clock } from '../../../base/clock.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import type { FaultyTask } from '../model.ts'
import { startTls, waitForConnect, type OpenSocket } from './probe-socket.ts'
import { CHECK_USER_AGENT } from './proxy/access-log.ts'

const TASK_TIMEOUT_MS = 4_000
/** The preface of HTTP/2 and an empty SETTINGS frame (RFC 9113, section 3.4). */
const H2_PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0'
const H2_SETTINGS = /^\0[^]{2}\x04/

interface TaskPort {
  readonly address: string
  readonly port: number
}

export interface TaskProbeDeps {
  readonly open: OpenSocket
  readonly clock: Clock
  readonly signal: AbortSignal
}

/** Checks that a task accepts TCP connections. Returns undefined if it does. */
export async function portFault(
  { address, port }: TaskPort,
  { open, clock, signal }: TaskProbeDeps,
): Promise<'refuses' | 'unreachable' | undefined> {
  using deadline = new Deadline(clock, TASK_TIMEOUT_MS, signal)
  try {
    await waitForConnect(open(address, port), deadline.signal)
    return undefined
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ECONNRESET') return undefined
    return code === 'ECONNREFUSED' ? 'refuses' : 'unreachable'
  }
}

/**
 * Checks that a task speaks the route's protocol, and returns undefined if it does. Requests no path, because these
 * connections bypass the route's access control.
 */
export async function protocolFault(
  { address, port }: TaskPort,
  { protocol, host }: { readonly protocol: string; readonly host: string },
  { open, clock, signal }: TaskProbeDeps,
): Promise<FaultyTask['Fault'] | undefined> {
  const attempt = async (talk: (socket: Socket, signal: AbortSignal) => Promise<string>): Promise<string> => {
    using deadline = new Deadline(clock, TASK_TIMEOUT_MS, signal)
    try {
      return await talk(await waitForConnect(open(address, port), deadline.signal), deadline.signal)
    } catch {
      return ''
    }
  }
  const reply = (text: string): Promise<string> =>
    attempt((socket, inner) => abortable(sendAndReadReplyPrefix(socket, text), inner))
  const speaksTls = async (): Promise<boolean> =>
    (await attempt((socket, inner) => startTls(socket, host, ['h2', 'http/1.1'], inner).then(() => 'yes'))) !== ''
  const speaksH2 = async (): Promise<boolean> => H2_SETTINGS.test(await reply(H2_PREFACE))
  if (protocol === 'https' && (await speaksTls())) return undefined
  if (protocol === 'h2c' && (await speaksH2())) return undefined
  const request = `OPTIONS * HTTP/1.1\r\nHost: ${host}\r\nUser-Agent: ${CHECK_USER_AGENT}\r\nConnection: close\r\n\r\n`
  const status = /^HTTP\/1\.\d (\d+)/.exec(await reply(request))?.[1]
  // Many servers for HTTPS answer plain HTTP with 400.
  if ((status === undefined || status === '400') && protocol !== 'https' && (await speaksTls())) return 'https'
  if (status !== undefined) return protocol === 'http' ? undefined : 'http'
  return protocol !== 'h2c' && (await speaksH2()) ? 'h2c' : 'mute'
}

export async function sendAndReadReplyPrefix(socket: Socket, text: string): Promise<string> {
  return new Promise(resolve => {
    socket.once('data', (bytes: Buffer) => resolve(bytes.toString('latin1', 0, 20))).once('close', () => resolve(''))
    socket.write(text, 'latin1')
  })
}
