/** One of the world's faults, timed so that it hits a command. By chance alone, few would. */
import assert from 'node:assert/strict'
import { ignoreFailure } from '../commands.ts'
import { FAULTS } from '../faults/feature.ts'
import { NODES } from '../nodes/feature.ts'
import { typeOf, type Draft, type Step } from '../story.ts'
import type { World } from '../world.ts'

const SOURCES = [FAULTS, NODES]
const TYPES = SOURCES.flatMap(({ actions = [] }) => actions).filter(
  ({ kind }) => !['docker kill', 'config create'].includes(kind),
)

export function drawFault(draft: Draft): Step {
  const type = draft.dice.weighted(TYPES, ({ weight }) => weight)
  assert(type !== undefined)
  return { afterMs: draft.dice.between(0, 20_000), kind: type.kind, args: type.draw(draft) }
}

export function tellFault(fault: Step | undefined): string {
  return fault ? `; ${(fault.afterMs / 1000).toFixed(1)} s into it, ${typeOf(fault, SOURCES).tell(fault.args)}` : ''
}

/** Ends when both the fault and the work have. */
export async function beside<T>(world: World, fault: Step | undefined, work: () => Promise<T>): Promise<T> {
  const inflict = async (step: Step): Promise<void> => {
    const type = typeOf(step, SOURCES)
    await world.clock.sleep(step.afterMs)
    world.log(type.tell(step.args))
    await type.run(world, step.args).catch(ignoreFailure)
  }
  const [, result] = await Promise.all([fault && inflict(fault), work()])
  return result
}
