import type { LostPath } from '../../../src/api/engine/network-examination.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { randomInt, type Random } from '../../../src/base/random.ts'
import type { EchoSocket } from '../../kernel/icmp-echo.ts'
import type { NetnsPath } from '../../kernel/netns.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'

/** Intervals at which addresses without an answer are probed again. */
const ROUNDS_MS = [200, 300, 400, 600]
/** Copies of each repeated probe, so that a path that loses packets does not look blocked or narrow. */
const COPIES = 4
/** Size of an echo request that fits any path. */
export const SMALL_BYTES = 84
/** Common path MTUs, less the 50 bytes of a VXLAN header: tried when full-size packets do not arrive. */
const SIZES = [1500, 1492, 1480, 1460, 1440, 1420, 1400, 1380, 1350, 1300, 1280, 1200, 1000, 576].map(mtu => mtu - 50)
const SIZE_PROBE_WAIT_MS = 300
/** Limit of packets in flight, so that no buffer overflows. */
const BURST = 32
const BURST_PAUSE_MS = 5

export interface ProbeDeps {
  readonly kernel: Pick<NetworkKernel, 'echoes'>
  readonly clock: Clock
  readonly random: Random
}
export interface ProbeResult {
  readonly lost: readonly LostPath[]
  /** Addresses that sent echo requests to this node during the test. */
  readonly heard: readonly string[]
}

/**
 * Sends echo requests to addresses, small ones and full-size ones. Returns at once when all have answered, otherwise
 * after about two seconds. Meanwhile it records requests from the other nodes, which show the direction that fails.
 * @param options.fullBytes size of a full-size packet
 */
export async function probePaths(
  { kernel, clock, random }: ProbeDeps,
  netns: NetnsPath,
  options: { readonly addresses: readonly string[]; readonly fullBytes: number },
  signal: AbortSignal,
): Promise<ProbeResult> {
  const { addresses, fullBytes } = options
  const id = randomInt(random, 0x10000)
  const answered = new Set<string>()
  const awaited = new Set(addresses.flatMap(address => [`${address} ${SMALL_BYTES}`, `${address} ${fullBytes}`]))
  const heard = new Set<string>()
  let changed = (): void => {}
  using socket = kernel.echoes.open(netns, echo => {
    if (echo.isAnswer && echo.id === id) {
      const probe = `${echo.from} ${echo.sequence}`
      answered.add(probe)
      awaited.delete(probe)
    }
    if (!echo.isAnswer) heard.add(echo.from)
    changed()
  })
  const unanswered = (bytes: number): readonly string[] =>
    addresses.filter(address => !answered.has(`${address} ${bytes}`))
  const isDone = (): boolean => awaited.size === 0
  const wait = async (ms: number): Promise<void> => {
    const endMs = clock.monotonicMs() + ms
    while (!isDone() && clock.monotonicMs() < endMs) {
      const timeout = new AbortController()
      changed = () => {
        if (isDone()) timeout.abort()
      }
      await clock.sleep(endMs - clock.monotonicMs(), AbortSignal.any([signal, timeout.signal])).catch(() => undefined)
      signal.throwIfAborted()
    }
  }
  for (const [round, pauseMs] of ROUNDS_MS.entries()) {
    for (const bytes of [SMALL_BYTES, fullBytes]) {
      const copies = unanswered(bytes).flatMap(address => Array<string>(round === 0 ? 1 : COPIES).fill(address))
      await sendEchoRequests(socket, { clock, id, bytes, addresses: copies })
    }
    await wait(pauseMs)
    if (isDone()) return { lost: [], heard: [...heard] }
  }
  const dead = unanswered(SMALL_BYTES).filter(address => !answered.has(`${address} ${fullBytes}`))
  const mtuLimited = unanswered(fullBytes).filter(address => !dead.includes(address))
  const sizes = SIZES.filter(bytes => bytes < fullBytes)
  for (let round = 0; round < 2 && mtuLimited.length > 0; round++) {
    for (const bytes of sizes)
      await sendEchoRequests(socket, {
        clock,
        id,
        bytes,
        addresses: mtuLimited.filter(address => !answered.has(`${address} ${bytes}`)),
      })
    await clock.sleep(SIZE_PROBE_WAIT_MS, signal)
  }
  return {
    heard: [...heard],
    lost: [
      ...dead.map((Address): LostPath => ({ Address, Kind: 'all' })),
      ...mtuLimited.map((Address): LostPath => ({
        Address,
        Kind: 'large',
        PassedBytes: sizes.find(bytes => answered.has(`${Address} ${bytes}`)) ?? SMALL_BYTES,
        WantedBytes: fullBytes,
      })),
    ],
  }
}

/** The sequence number encodes the size, so that each answer shows which size arrived. */
async function sendEchoRequests(
  socket: EchoSocket,
  {
    clock,
    id,
    bytes,
    addresses,
  }: {
    readonly clock: Clock
    readonly id: number
    readonly bytes: number
    readonly addresses: readonly string[]
  },
): Promise<void> {
  for (const [at, address] of addresses.entries()) {
    if (at > 0 && at % BURST === 0) await clock.sleep(BURST_PAUSE_MS)
    socket.ask(address, { id, sequence: bytes, packetBytes: bytes })
  }
}
