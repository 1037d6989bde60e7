/** Plays the stories of the faults that the world has found. Each violated a guarantee before its mend. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { after, test } from 'node:test'
import { describeRun } from './run-seeds.ts'
import { StoryPool } from './story-pool.ts'
import type { Story } from './story.ts'

const REGRESSIONS = new URL('../../../../test/simulation/world/regressions/', import.meta.url)

const pool = new StoryPool()
after(() => pool[Symbol.asyncDispose]())

for (const name of readdirSync(REGRESSIONS))
  test(`a mended fault stays mended: ${name}`, async () => {
    const story = JSON.parse(readFileSync(new URL(name, REGRESSIONS), 'utf8')) as Story
    const result = await pool.play({ story, wantsTimeline: true })
    assert.equal(result.violation, undefined, describeRun(story, result, 40))
  })
