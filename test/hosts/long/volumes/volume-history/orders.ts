import { SeededRandom } from '../../../../../src/platform/clock/seeded-random.ts'
import { possibleSteps, type StepName } from './steps.ts'
import type { Team } from './team.ts'

/** The orders that a small team is most likely to come to. Each ends with a deployment, unless the service runs. */
export const LIKELY_ORDERS: readonly (readonly StepName[])[] = [
  ['deploy', 'scale to 0', 'prune'],
  ['deploy', 'stack rm', 'prune'],
  ['deploy', 'scale to 2', 'scale to 1 during a restart', 'rename'],
  ['deploy', 'rename without --prune', 'rename'],
  ['deploy', 'a second stack', 'drain', 'prune'],
  ['deploy', 'scale to 0', 'volume rm, and regret it'],
  ['deploy', 'power off', 'scale to 2', 'scale to 1 during a restart', 'power on'],
  ['deploy', 'leave and join', 'node rm'],
  ['deploy', 'lose the disk'],
  ['back up the cluster', 'deploy', 'power off', 'restore the cluster', 'deploy', 'power on'],
]

export function inOrder(order: readonly StepName[]): () => StepName | undefined {
  let at = 0
  return () => order[at++]
}

/** The steps depend on the seed, and on what is possible after those before. */
export function atRandom(seed: number, count: number): (team: Team) => StepName | undefined {
  const random = new SeededRandom(seed)
  let left = count
  return team => {
    const possible = possibleSteps(team)
    // Little can go wrong while nothing runs.
    const steps = possible.flatMap(name => (['deploy', 'power on'].includes(name) ? [name, name, name] : name))
    return left-- > 0 ? steps[Math.floor(random.next() * steps.length)] : undefined
  }
}
