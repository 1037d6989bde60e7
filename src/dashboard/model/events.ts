import type { EventRow } from '../../api/dashboard/live.ts'

/** Collapses consecutive identical events into one, so that a crash loop does not hide all other events. */
export function foldRepeats<T extends Pick<EventRow, 'name' | 'text'>>(events: readonly T[]): readonly T[] {
  const runs: { readonly event: T; count: number }[] = []
  for (const event of events) {
    const run = runs.at(-1)
    if (run?.event.name === event.name && run.event.text === event.text) run.count++
    else runs.push({ event, count: 1 })
  }
  return runs.map(({ event, count }) => (count === 1 ? event : { ...event, text: `${event.text}, ${count} times` }))
}
