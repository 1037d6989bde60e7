import { join } from 'node:path'
import { Peer } from '../../../../support/peer.ts'
import { packBaseLayer } from './base-images.ts'
import { compare, type Bench } from './compare.ts'
import { Engine } from './engine.ts'
import { makeSequence } from './make-sequence.ts'
import { describeFailure } from './report.ts'
import { shrink } from './shrink.ts'

export interface Sockets {
  readonly dockerd: string
  readonly shoal: string
}

/** A host with both daemons. Its owner disposes of `peer`. */
export async function startDaemons(lab: string): Promise<Sockets & { readonly peer: Peer }> {
  const peer = await Peer.up(lab)
  await peer.lab('start', '1')
  return { peer, dockerd: peer.socket(1), shoal: join(peer.folder, 'h1', 'shoal.sock') }
}

export async function benchOf({ dockerd, shoal }: Sockets): Promise<Bench> {
  return {
    dockerd: new Engine('dockerd', dockerd),
    shoal: new Engine('shoal', shoal),
    baseLayer: await packBaseLayer(),
  }
}

/** Compares the builds of a seed. `report` describes the first that differs, after up to `shrinks` smaller tries. */
export async function trySeed(
  bench: Bench,
  seed: number,
  shrinks: number,
): Promise<{ readonly events: readonly string[]; readonly report?: string }> {
  const sequence = makeSequence(seed)
  const { mismatches, events } = await compare(bench, sequence, ['dockerd', 'no cache'])
  const [mismatch] = mismatches
  if (mismatch === undefined) return { events }
  const failure = await shrink(bench, { sequence: sequence.slice(0, mismatch.at + 1), mismatch }, shrinks)
  return {
    events: [...events, ...mismatches.map(({ oracle }) => `UNEXPLAINED differences from ${oracle}`)],
    report: describeFailure(seed, failure),
  }
}
