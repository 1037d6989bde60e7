/** Each bug that is planted in the product must be noticed by its invariant alone, in the simulated world. */
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { WORLD_FEATURES } from '../../../simulation/world/features.ts'
import { runSeeds } from '../../../simulation/world/run-seeds.ts'
import { StoryPool } from '../../../simulation/world/story-pool.ts'

const SEEDS_MAX = 270

describe('planted bugs', { concurrency: 2 }, () => {
  for (const { name: needs, plants = [] } of WORLD_FEATURES)
    for (const { name, what, invariant, edits } of plants)
      test(`${invariant} notices ${name}: ${what}`, async t => {
        await using pool = new StoryPool(edits)
        const batch = { from: 1, count: SEEDS_MAX, workers: 1, only: invariant, needs }
        const { seeds, failures } = await runSeeds(pool, { ...batch, isOver: found => found.length > 0 })
        assert.equal(failures[0]?.invariant, invariant, `after ${seeds} seeds: ${failures[0]?.message}`)
        await using unplanted = new StoryPool()
        const control = await runSeeds(unplanted, { ...batch, from: failures[0].seed, count: 1 })
        assert.deepEqual(control.failures, [], 'the seed must pass without the bug')
        t.diagnostic(`after ${seeds} seeds`)
      })
})
