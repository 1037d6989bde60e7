import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { SEED_RANGE } from '../../support/runner/ci.ts'
import { missingEvents } from '../sim-events.ts'
import { WORLD_FEATURES } from './features.ts'
import { repeatCommand, runSeeds } from './run-seeds.ts'
import { StoryPool } from './story-pool.ts'
import { drawStory, type Story } from './story.ts'

const SEEDS = 12
const STORIES_MIN = 10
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

function drawStoriesOfCi(): readonly Story[] {
  const [from = 0, count = 0] = SEED_RANGE.map(Number).filter(Number.isInteger)
  return Array.from({ length: count }, (_, at) => drawStory(from + at, WORLD_FEATURES))
}

// A feature that excludes others can take all the seeds of one of them.
test(`each feature is in at least ${STORIES_MIN} of CI's seeds`, () => {
  const stories = drawStoriesOfCi()
  const isRare = (name: string): boolean =>
    stories.filter(({ features }) => features?.includes(name)).length < STORIES_MIN
  assert.deepEqual(WORLD_FEATURES.map(({ name }) => name).filter(isRare), [])
})

test("a quarter of CI's seeds restore a stack and a whole cluster from scheduled backups", () => {
  const stories = drawStoriesOfCi()
  const restoring = stories.filter(({ steps }) =>
    ['backup restore --stack', 'backup after a total loss'].every(wanted => steps.some(({ kind }) => kind === wanted)),
  )
  assert(restoring.length >= stories.length / 4, `${restoring.length} of ${stories.length}`)
})
