import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { SEED_RANGE } from '../../support/runner/ci.ts'
import { missingEvents } from '../sim-events.ts'
import { WORLD_FEATURES } from './features.ts'
import { repeatCommand, runSeeds } from './run-seeds.ts'
import { StoryPool } from './story-pool.ts'
import { drawStory } from './story.ts'

const SEEDS = 12
/** A workload that has gone tame proves nothing. */
const LEAST = {
  'step: stack deploy': 20,
  'update: completed': 5,
  'update: paused': 1,
  'a healthy task is stopped': 10,
}

const pool = new StoryPool()
after(() => pool[Symbol.asyncDispose]())

test(`${SEEDS} stories keep all guarantees`, async () => {
  const { failures, events } = await runSeeds(pool, { from: 1, count: SEEDS, workers: 1 })
  assert.deepEqual(
    failures.map(failure => `${repeatCommand(failure)}: ${failure.message}`),
    [],
  )
  assert.deepEqual(missingEvents(events, LEAST), [])
})

test('a story is played in the same way each time', async () => {
  const story = drawStory(SEEDS + 1, WORLD_FEATURES)
  assert.equal((await pool.play({ story })).fingerprint, (await pool.play({ story })).fingerprint)
})

test("a quarter of CI's seeds restore a stack and a whole cluster from scheduled backups", () => {
  const [from = 0, count = 0] = SEED_RANGE.map(Number).filter(Number.isInteger)
  const stories = Array.from({ length: count }, (_, at) => drawStory(from + at, WORLD_FEATURES))
  const restoring = stories.filter(({ steps }) =>
    ['backup restore --stack', 'backup after a total loss'].every(wanted => steps.some(({ kind }) => kind === wanted)),
  )
  assert(restoring.length >= count / 4, `${restoring.length} of ${count}`)
})
