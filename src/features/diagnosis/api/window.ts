import type { RequestCounts } from '../../../api/swarm/response-times.ts'
import { RECENT_STEPS, type ByAge } from '../node/read-figures.ts'
import { addSums, NO_SUMS, totalOf, type ServiceSums } from '../node/sums.ts'
import { badRequests, isOften } from './traffic.ts'

/** One minute, and the step that is under way. */
const USUAL_STEPS = 7
/** After half a minute without a slow or failed request, a fault is over. */
const CALM_STEPS = 4
const ENOUGH_REQUESTS = 20

/**
 * The number of recent steps on which the verdict rests. A fault that has just begun or ended must not be mixed with
 * the time before, or its figures would fit no rule, or the wrong one.
 * @param isReplaced whether a deployment has replaced a task
 */
export function windowSteps(
  recent: ByAge<ServiceSums>,
  isReplaced: (taskId: string) => boolean,
  isRouted: boolean,
): number {
  const countsOf = (steps: number): RequestCounts => totalOf(sumOf(recent, steps).tasks).counts
  const replacedAt = recent.findIndex(step => step?.tasks.some(({ key }) => isReplaced(key)))
  const longest = replacedAt < 0 ? RECENT_STEPS : replacedAt
  let steps = Math.min(USUAL_STEPS, longest)
  while (isRouted && steps < longest && countsOf(steps).requests < ENOUGH_REQUESTS) steps++
  if (!isOften(badRequests(countsOf(steps)), countsOf(steps))) return steps
  const areBad = recent
    .slice(0, steps)
    .map(step => Boolean(step && (step.waiting || badRequests(totalOf(step.tasks).counts))))
  const calm = areBad.indexOf(true)
  if (calm >= CALM_STEPS && countsOf(calm).requests >= ENOUGH_REQUESTS) return calm
  // A request is counted when it ends, so its cause may lie in the step before.
  return Math.min(steps, areBad.lastIndexOf(true) + 2)
}

export function sumOf(recent: ByAge<ServiceSums>, steps: number): ServiceSums {
  return recent.slice(0, steps).reduce<ServiceSums>((sum, step) => addSums(sum, step ?? NO_SUMS), NO_SUMS)
}
