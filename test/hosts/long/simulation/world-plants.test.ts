/** Each bug that is planted in the product must be noticed by its invariant alone, in the simulated world. */
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { WORLD_FEATURES } from '../../../simulation/world/features.ts'
import { runSeeds } from '../../../simulation/world/run-seeds.ts'
import { StoryPool } from '../../../simulation/world/story-pool.ts'

const SEEDS_MAX = 270
/**
 * Where the search for a bug begins, if not at 1: a seed that has shown it. A change of the world draws other stories
 * for these seeds; the test then takes longer, and prints the new seed.
 */
const FIRST_SEEDS: Readonly<Record<string, number>> = {
  'address-twice': 43,
  'alert-repeats': 31,
  'cleanup-forgets-revisions': 127,
  'clone-admitted': 65,
  'completes-early': 45,
  'deadline-stops-import': 33,
  'deployer-uses-others': 61,
  'detached-in-use': 89,
  'down-node-hides-failed-backup': 32,
  'down-without-trouble': 27,
  'empty-backup-wins': 36,
  'failed-image-returns': 139,
  'failed-migration-repeats': 10,
  'failover-untold': 185,
  'group-is-spread': 17,
  'group-volumes-part': 153,
  'half-deployed': 20,
  'host-name-changes': 5,
  'idle-initialises-for-ever': 33,
  'lease-not-enforced': 867,
  'lost-host-keeps-its-grace': 45,
  'named-backup-gets-newest': 4,
  'old-host-takes-volume': 65,
  'other-folder-undoes-rollback': 6,
  'own-retention-breaks-backup': 4,
  'preview-keeps-images': 11,
  'project-volumes-apart': 570,
  'prune-sticky': 18,
  'replicas-split-volume': 110,
  'rename-two-writers': 510,
  'restart-replaces-tasks': 36,
  'restore-skips-newer-snapshot': 16,
  'revision-loses-secret': 26,
  'rollback-goes-too-far': 14,
  'rollback-reruns-migration': 10,
  'rollback-to-broken': 387,
  'snapshot-unnoticed': 39,
  'stop-without-successor': 14,
  'trial-prunes-production': 65,
  'unreachable-counts-as-running': 55,
  'unsaved-volume-blocks-stack': 4,
  'updates-off-keeps-image': 57,
  'worker-before-migration': 10,
}

describe('planted bugs', { concurrency: 2 }, () => {
  for (const { name: needs, plants = [] } of WORLD_FEATURES)
    for (const { name, what, invariant, edits } of plants)
      test(`${invariant} notices ${name}: ${what}`, async t => {
        await using pool = new StoryPool(edits)
        const batch = { from: FIRST_SEEDS[name] ?? 1, count: SEEDS_MAX, workers: 1, only: invariant, needs }
        const { seeds, failures } = await runSeeds(pool, { ...batch, isOver: found => found.length > 0 })
        assert.equal(failures[0]?.invariant, invariant, `after ${seeds} seeds: ${failures[0]?.message}`)
        await using unplanted = new StoryPool()
        const control = await runSeeds(unplanted, { ...batch, from: failures[0].seed, count: 1 })
        assert.deepEqual(control.failures, [], 'the seed must pass without the bug')
        t.diagnostic(`shown by seed ${failures[0].seed}`)
      })
})
