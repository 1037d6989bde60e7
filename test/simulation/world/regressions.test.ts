/** Plays the stories of the faults that the world has found. Those named `known-…` are not mended yet. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { after, test } from 'node:test'
import { describeRun } from './run-seeds.ts'
import { StoryPool } from './story-pool.ts'
import type { Story } from './story.ts'

const REGRESSIONS = new URL('../../../../test/simulation/world/regressions/', import.meta.url)

const pool = new StoryPool()
after(() => pool[Symbol.asyncDispose]())

for (const name of readdirSync(REGRESSIONS)) {
  const isKnown = name.startsWith('known-')
  test(`${isKnown ? 'a known fault is still there' : 'a mended fault stays mended'}: ${name}`, async () => {
    const story = JSON.parse(readFileSync(new URL(name, REGRESSIONS), 'utf8')) as Story
    const result = await pool.play({ story, wantsTimeline: true })
    if (isKnown) assert.notEqual(result.violation, undefined, 'it is mended: take "known-" out of its name')
    else assert.equal(result.violation, undefined, describeRun(story, result, 40))
  })
}
