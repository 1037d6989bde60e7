import { connect, Socket } from 'node:net'
import type { Clock } from '../../../src/base/clock.ts'
import { afterRunning } from '../../../src/base/async/patient-timer.ts'
import type { NetnsSockets } from '../../kernel/dns-sockets.ts'
import type { NetnsPath } from '../../kernel/netns.ts'

/** Covers a second SYN, which the kernel sends after one second. */
const CONNECT_TIMEOUT_MS = 1800
/** Connections that are tried at once after a silent one. */
const RETRIES = 4
/** Closed port (discard) in every overlay sandbox: its kernel refuses connections. */
const CLOSED_PORT = 9

export type PortAnswer = 'open' | 'refused' | 'silent'

/** Tests whether a TCP port of another host is reachable. */
export async function probePort(address: string, port: number, clock: Clock): Promise<PortAnswer> {
  return answerOf(connect({ host: address, port }), clock)
}

/** Tests a closed port from another namespace: a refusal proves that packets travel both ways. */
export async function probeClosedPort(
  sockets: Pick<NetnsSockets, 'connect'>,
  netns: NetnsPath,
  address: string,
  clock: Clock,
): Promise<PortAnswer> {
  let fd: number
  try {
    fd = sockets.connect(netns, address, CLOSED_PORT)
  } catch {
    return 'silent'
  }
  return answerOf(new Socket({ fd }), clock)
}

/** Repeats a silent probe, so that a few lost packets do not look like a blocked port. */
export async function probeDespiteLoss(probe: () => Promise<PortAnswer>): Promise<PortAnswer> {
  const first = await probe()
  if (first !== 'silent') return first
  const answers = await Promise.all(Array.from({ length: RETRIES }, probe))
  return answers.find(answer => answer !== 'silent') ?? 'silent'
}

function answerOf(socket: Socket, clock: Clock): Promise<PortAnswer> {
  return new Promise(resolve => {
    const done = (answer: PortAnswer): void => {
      timer.cancel()
      socket.destroy()
      resolve(answer)
    }
    // This timeout does not count time during which the process was stalled.
    const timer = afterRunning(clock, CONNECT_TIMEOUT_MS, () => done('silent'))
    socket.once('connect', () => done('open'))
    socket.on('error', error => done((error as NodeJS.ErrnoException).code === 'ECONNREFUSED' ? 'refused' : 'silent'))
  })
}
