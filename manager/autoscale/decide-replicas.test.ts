import assert from 'node:assert/strict'
import test from 'node:test'
import { randomInt } from '../../src/base/random.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import type { AutoscaleSettings } from './autoscale-labels.ts'
import { decideReplicas, wantedByLoad, wantedByShares, type ScalingInput, type Wish } from './decide-replicas.ts'

/** SEED=… repeats one history; HISTORIES=… runs more of them. */
const SEED = Number(process.env['SEED'] ?? 0)
const HISTORIES = Number(process.env['HISTORIES'] ?? 300)
const SETTINGS: AutoscaleSettings = {
  least: 2,
  most: 20,
  cpuPercent: 70,
  memoryPercent: undefined,
  query: undefined,
  periodMs: 15_000,
  upCooldownMs: 30_000,
  downCooldownMs: 300_000,
}
const calm = (replicas: number, ...wanted: readonly (number | undefined)[]): ScalingInput => ({
  nowMs: 1_000_000,
  replicas,
  settings: SETTINGS,
  readings: wanted.map(each => ({ text: `wants ${String(each)}`, wanted: each })),
  changedAtMs: 0,
  watchedSinceMs: 0,
  wishes: [],
  isWaitingForCapacity: false,
})
const decide = (situation: ScalingInput): number => decideReplicas(situation).replicas

test('the metric that asks for most replicas decides, within the bounds and at most doubling them', () => {
  assert.equal(decideReplicas(calm(4, 5, 7, 3)).reason, 'wants 7')
  assert.deepEqual(
    [decide(calm(4, 5, 7, 3)), decide(calm(4, 19)), decide(calm(10, 50)), decide(calm(3, 1))],
    [7, 8, 20, 2],
  )
})

test('a missing metric prevents scaling down, but not scaling up by other metrics', () => {
  assert.equal(decide(calm(5, undefined)), 5)
  assert.equal(decide(calm(5, 2, undefined)), 5)
  assert.equal(decide(calm(5, 7, undefined)), 7)
})

test('scaling up waits for the last change and for room, scaling down for a whole quiet cool-down', () => {
  const justChanged = { changedAtMs: 1_000_000 - 20_000 }
  assert.equal(decide({ ...calm(4, 6), ...justChanged }), 4)
  assert.equal(decide({ ...calm(4, 6), isWaitingForCapacity: true }), 4)
  assert.equal(decide({ ...calm(6, 3), changedAtMs: 1_000_000 - 200_000 }), 6)
  assert.equal(decide({ ...calm(6, 3), watchedSinceMs: 1_000_000 - 200_000 }), 6)
  const wish = (agoMs: number, replicas: number): Wish => ({ atMs: 1_000_000 - agoMs, replicas })
  assert.equal(decide({ ...calm(6, 3), wishes: [wish(400_000, 9), wish(200_000, 5), wish(100_000, 3)] }), 5)
})

test('an unmeasured task never increases a change of replicas', () => {
  assert.deepEqual(
    [
      wantedByShares([undefined, undefined], 2),
      wantedByShares([1.5, 1.5], 2),
      wantedByShares([1.5, 1.5, undefined], 3),
      wantedByShares([0.2, 0.2], 2),
      wantedByShares([0.2, 0.2, undefined, undefined], 4),
      wantedByShares([1.05, 1.05], 2),
      wantedByLoad(3, 2),
    ],
    [undefined, 3, 3, 1, 3, 2, 3],
  )
})

interface Load {
  readonly random: SeededRandom
  /** Load in cores, which changes at most once and then only fluctuates. */
  readonly before: number
  readonly after: number
  readonly changeAtMs: number
}

/** Simulates replicas of one core each that share a load; new ones take half a minute to start. */
function simulate({ random, before, after, changeAtMs }: Load): {
  readonly replicas: number
  readonly changes: string[]
} {
  const changes: string[] = []
  let [replicas, changedAtMs, wishes] = [SETTINGS.least, 0, [] as Wish[]]
  let startedAtMs = Array.from({ length: replicas }, () => -60_000)
  for (let nowMs = 0; nowMs < 3 * 3_600_000; nowMs += SETTINGS.periodMs) {
    const cores = (nowMs < changeAtMs ? before : after) * (0.98 + randomInt(random, 41) / 1_000)
    const serving = startedAtMs.filter(atMs => nowMs - atMs >= 30_000).length
    const share = Math.min(1, cores / serving) / 0.7
    const shares = startedAtMs.map(atMs => (nowMs - atMs >= 30_000 ? share : undefined))
    const { replicas: next, wish } = decideReplicas({
      ...calm(replicas),
      nowMs,
      changedAtMs,
      wishes,
      readings: [{ text: '', wanted: wantedByShares(shares, replicas) }],
    })
    wishes = [...wishes, { atMs: nowMs, replicas: wish }]
    if (next === replicas) continue
    changes.push(`${nowMs / 1_000}s: ${replicas} -> ${next}`)
    startedAtMs = [...startedAtMs.slice(0, next), ...Array.from({ length: Math.max(0, next - replicas) }, () => nowMs)]
    ;[replicas, changedAtMs] = [next, nowMs]
  }
  return { replicas, changes }
}

test('the number of replicas settles after few changes under a steady load, and fits it', () => {
  for (let seed = SEED; seed < SEED + HISTORIES; seed++) {
    const random = new SeededRandom(seed)
    const load = {
      random,
      before: randomInt(random, 120) / 10,
      after: randomInt(random, 120) / 10,
      changeAtMs: randomInt(random, 3_600_000),
    }
    const { replicas, changes } = simulate(load)
    const because = `SEED=${seed} ${load.before} then ${load.after} cores: ${changes.join(', ')}`
    // Each of the two loads may need some steps up, and one back down after saturated tasks led to too many.
    assert.ok(changes.length <= 12, because)
    const ideal = Math.max(SETTINGS.least, load.after / 0.7)
    assert.ok(
      replicas >= ideal / 1.13 - 0.01 && replicas <= Math.max(ideal * 1.15, ideal + 1.3),
      `${because}; ideal ${ideal}`,
    )
    const late = changes.filter(change => Number.parseInt(change, 10) > 2.2 * 3_600)
    // At the edge of the tolerance a fluctuation may still remove one replica, but never add it again.
    assert.ok(late.length <= 1, because)
  }
})
