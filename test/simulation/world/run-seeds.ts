import { addEvents, type EventCounts } from '../sim-events.ts'
import { WORLD_FEATURES } from './features.ts'
import { shrink } from './shrink.ts'
import type { Result, StoryPool } from './story-pool.ts'
import { drawStory, tellStory, type Story } from './story.ts'

/** A shorter story fails no later than this after the longer one, or is given up. */
const SHRINK_MARGIN_MS = 20_000

export interface Batch {
  readonly from: number
  readonly count: number
  /** Stories that are played at once. */
  readonly workers: number
  readonly only?: string | undefined
  /** Seeds without this feature count, but are not played. */
  readonly needs?: string | undefined
  /** Asked before each seed. */
  readonly isOver?: (failures: readonly Failure[]) => boolean
  readonly onFailure?: (failure: Failure) => void
}

export interface Failure {
  readonly seed: number
  readonly invariant: string
  readonly message: string
}

export interface BatchResult {
  readonly seeds: number
  readonly failures: readonly Failure[]
  readonly events: EventCounts
}

export async function runSeeds(pool: StoryPool, batch: Batch): Promise<BatchResult> {
  const failures: Failure[] = []
  let events: EventCounts = {}
  let seeds = 0
  const work = async (): Promise<void> => {
    while (seeds < batch.count && batch.isOver?.(failures) !== true) {
      const seed = batch.from + seeds++
      const story = drawStory(seed, WORLD_FEATURES)
      if (batch.needs !== undefined && story.features?.includes(batch.needs) !== true) continue
      const result = await pool.play({ story, only: batch.only })
      events = addEvents(events, result.events)
      if (result.violation === undefined) continue
      failures.push({ seed, ...result.violation })
      batch.onFailure?.({ seed, ...result.violation })
    }
  }
  await Promise.all(Array.from({ length: batch.workers }, work))
  return { seeds, failures: failures.sort((a, b) => a.seed - b.seed), events }
}

/** The shortest story that was found to violate the same invariant. */
export function shrinkFailure(pool: StoryPool, story: Story, failed: Result): Promise<Story> {
  const only = failed.violation?.invariant
  let { endMs } = failed
  return shrink(story, async candidate => {
    const result = await pool.play({ story: candidate, only, untilMs: endMs + SHRINK_MARGIN_MS })
    if (result.violation?.invariant !== only) return false
    endMs = result.endMs
    return true
  })
}

/** The story, the last of what happened, and the violation. */
export function describeRun(story: Story, { timeline, violation }: Result, lines: number): string {
  const happened = timeline.slice(-lines).map(entry => entry.split('\n')[0])
  return [tellStory(story, WORLD_FEATURES), '', ...happened, '', violation?.message ?? 'No violation.'].join('\n')
}

export function repeatCommand({ seed }: Failure): string {
  return `npm run sim:world -- --seed ${seed}`
}
