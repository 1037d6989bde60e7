import { randomInt } from '../../../src/base/random.ts'
import type { NetnsPath } from '../../kernel/netns.ts'
import { SMALL_BYTES, type ProbeDeps } from './probe-paths.ts'

/** A series of echo requests to each address, and the time that the last answer may take. */
interface Series {
  readonly count: number
  readonly intervalMs: number
  readonly waitMs: number
}

/** All that a healthy path gets. It shows a loss of 10 % nine times in ten, and both of a path's nodes try. */
const QUICK: Series = { count: 24, intervalMs: 2, waitMs: 500 }
/** Slow enough for a busy node's socket buffer, which may have dropped an answer of the quick series. */
const CAREFUL: Series = { count: 100, intervalMs: 10, waitMs: 1_000 }
/** Less is no fault: many providers lose a packet now and then. */
const LOSS_PERCENT_MIN = 4
const ANSWERS_POLL_MS = 5

/** The addresses that lose packets, with the percentage of small echo requests that got no answer. */
export async function measureLoss(
  deps: ProbeDeps,
  netns: NetnsPath,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, number>> {
  const suspects = await sendSeries(deps, netns, { addresses, ...QUICK }, signal)
  const losses = await sendSeries(deps, netns, { addresses: [...suspects.keys()], ...CAREFUL }, signal)
  // An address that answers nothing any more has left the network meanwhile.
  return new Map([...losses].filter(([, percent]) => percent >= LOSS_PERCENT_MIN && percent < 100))
}

/** @returns the loss in percent, of the addresses that have any */
async function sendSeries(
  { kernel, clock, random }: ProbeDeps,
  netns: NetnsPath,
  { addresses, count, intervalMs, waitMs }: Series & { readonly addresses: readonly string[] },
  signal: AbortSignal,
): Promise<ReadonlyMap<string, number>> {
  if (addresses.length === 0) return new Map()
  const id = randomInt(random, 0x10000)
  const answers = new Map(addresses.map(address => [address, new Set<number>()]))
  using socket = kernel.echoes.open(netns, echo => {
    if (echo.isAnswer && echo.id === id && echo.sequence < count) answers.get(echo.from)?.add(echo.sequence)
  })
  for (let sequence = 0; sequence < count; sequence++) {
    for (const address of addresses) socket.ask(address, { id, sequence, packetBytes: SMALL_BYTES })
    await clock.sleep(intervalMs, signal)
  }
  const lacking = () => [...answers].filter(([, { size }]) => size < count)
  // The wait counts its turns and not the time, so that a stalled daemon still reads the answers that have arrived.
  for (let leftMs = waitMs; leftMs > 0 && lacking().length > 0; leftMs -= ANSWERS_POLL_MS)
    await clock.sleep(ANSWERS_POLL_MS, signal)
  return new Map(lacking().map(([address, { size }]) => [address, Math.round((100 * (count - size)) / count)]))
}
