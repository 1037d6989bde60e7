import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { messageOf } from '../../../../../src/base/errors.ts'
import { groupBy } from '../../../../../src/base/group-by.ts'
import { INTENDED, type Difference } from './differences.ts'
import { describeLayout, type Layout } from './layout.ts'
import { callOf, keyOf, tryProbes, type Outcome, type Probe } from './prober.ts'
import type { Place } from './site.ts'

/** A layout as one engine has built it. */
export interface Built {
  readonly places: readonly Place[]
  readonly probes: readonly Probe[]
}

export interface Patience {
  /** Rounds of all probes. */
  readonly wholeRounds: number
  /** Further rounds of those that differ. */
  readonly repeats: number
  readonly quietMs: number
}

/** Of open and of closed probes, for each seed. */
const PROBES_LEAST = 100
const SHOWN_MAX = 400

/** SEED=n begins with another seed, SEEDS=n runs so many. */
export function chooseSeeds(usualCount: number): readonly number[] {
  const first = process.env['SEED']
  const count = Number(process.env['SEEDS'] ?? (first === undefined ? usualCount : 1))
  return Array.from({ length: count }, (_, at) => Number(first ?? 1) + at)
}

/** Waits for both, so that no command outlives its lab. @throws with the layout when an engine refuses it */
export async function buildBoth(
  layout: Layout,
  ours: Promise<Built>,
  theirs: Promise<Built>,
): Promise<readonly [Built, Built]> {
  const results = await Promise.allSettled([ours, theirs])
  const errors = results.flatMap(result => (result.status === 'rejected' ? [messageOf(result.reason)] : []))
  if (errors.length > 0) assert.fail([...errors, `SEED=${layout.seed} repeats this`, describeLayout(layout)].join('\n'))
  return Promise.all([ours, theirs])
}

const rankOf = (outcome: Outcome | undefined): number => (outcome === undefined ? 0 : outcome.isAnswered ? 2 : 1)
const describe = (outcome: Outcome | undefined): string =>
  outcome === undefined ? 'closed' : `${outcome.isAnswered ? 'answered' : 'only heard'} by ${outcome.by}`

/** What an engine has let through so far. A busy machine loses packets, but it opens nothing: the best try counts. */
class Survey {
  readonly open = new Map<string, Outcome>()
  readonly #built: Built

  constructor(built: Built) {
    this.#built = built
  }

  async probe(keys: ReadonlySet<string>, round: number, quietMs: number): Promise<void> {
    const probes = this.#built.probes.filter(probe => keys.has(keyOf(probe)))
    for (const [key, outcome] of await tryProbes(this.#built.places, probes, { round, quietMs }))
      if (rankOf(outcome) > rankOf(this.open.get(key))) this.open.set(key, outcome)
  }
}

/** Fails on each probe with another outcome than Docker's, unless that is intended. */
export async function assertSameReach(
  t: TestContext,
  layout: Layout,
  [ours, theirs]: readonly [Built, Built],
  { wholeRounds, repeats, quietMs }: Patience,
): Promise<void> {
  // An address that only one engine has is closed in the other.
  const probes = new Map([...theirs.probes, ...ours.probes].map(probe => [keyOf(probe), probe]))
  const [shoal, docker] = [new Survey(ours), new Survey(theirs)]
  const findDifferences = (): readonly Difference[] =>
    [...probes]
      .map(([key, probe]) => ({ layout, probe, shoal: shoal.open.get(key), docker: docker.open.get(key) }))
      .filter(each => describe(each.shoal) !== describe(each.docker))
  const findFaults = (): readonly Difference[] =>
    findDifferences().filter(difference => !INTENDED.some(row => row.matches(difference)))

  for (let round = 0; round < wholeRounds + repeats; round++) {
    const keys = new Set(round < wholeRounds ? probes.keys() : findFaults().map(fault => keyOf(fault.probe)))
    if (keys.size === 0) break
    await Promise.all([shoal, docker].map(async survey => survey.probe(keys, round, quietMs)))
  }

  const faults = findFaults()
  const intended = findDifferences().length - faults.length
  t.diagnostic(`${probes.size} probes, ${docker.open.size} open in Docker, ${intended} differ as intended`)
  if (faults.length > 0) assert.fail(report(layout, faults))
  assert.ok(docker.open.size >= PROBES_LEAST, `only ${docker.open.size} probes are open`)
  assert.ok(probes.size - docker.open.size >= PROBES_LEAST, `only ${probes.size - docker.open.size} probes are closed`)
}

/** One line for all probes that go the same way and differ in the same manner. */
function report(layout: Layout, faults: readonly Difference[]): string {
  const ways = groupBy(faults, ({ probe: { from, to, family }, shoal, docker }) => {
    const verdict = rankOf(shoal) < rankOf(docker) ? 'less open' : 'MORE OPEN'
    const outcomes = `Shoal ${describe(shoal)}, Docker ${describe(docker)}`
    return `${verdict} (${outcomes}): ${from.name} -> ${to.owner}, IPv${family}`
  })
  const lines = [...ways].flatMap(([way, group]) => {
    const calls = (each: readonly Difference[]): string => each.map(({ probe }) => callOf(probe)).join(', ')
    const targets = groupBy(group, ({ probe: { to } }) => `${to.address} (${to.network})`)
    const alike = groupBy([...targets], ([, each]) => calls(each))
    return [...alike].map(([text, rows]) => `${way} ${text} at ${rows.map(([target]) => target).join(', ')}`)
  })
  return [
    `${faults.length} probes differ; SEED=${layout.seed} repeats this`,
    describeLayout(layout),
    ...lines.sort().slice(0, SHOWN_MAX),
  ].join('\n')
}
