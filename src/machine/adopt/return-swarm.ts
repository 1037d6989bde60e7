import { withUnfinishedNote } from '../../base/unfinished.ts'
import type { AdoptHost, AdoptDeps } from './adopt-host.ts'
import type { Selection } from './adopt-swarm.ts'
import { connectDocker, connectShoal, findShoal } from './connect.ts'
import { moveToDocker } from './move-to-docker.ts'
import { describeReturn, titleOf } from './plan/describe-plan.ts'
import { planMoves } from './plan/plan-moves.ts'
import { planReturn } from './plan/plan-return.ts'
import { refusal } from './requests.ts'
import { readStickyVolumes, survey } from './survey.ts'

/**
 * Returns adopted stacks to Docker, with the data that they have now.
 * @throws ShoalError `adopt-refused` if some cannot return, after the others have
 */
export async function returnSwarm(hosts: readonly AdoptHost[], options: Selection, deps: AdoptDeps): Promise<void> {
  const swarm = await connectDocker(hosts)
  const state = await survey(swarm)
  const shoal = await findShoal(swarm.hosts)
  const sticky = shoal === undefined ? [] : await readStickyVolumes(shoal)
  const moves = planMoves(state, options.stacks).flatMap(move =>
    move.record === undefined ? [] : { ...planReturn(move, state, sticky), record: move.record },
  )
  if (moves.length === 0) return deps.report('Nothing has to return: it runs in Docker.')
  const clusters = { ...swarm, shoal: await connectShoal(swarm.hosts) }
  for (const move of moves) deps.report(describeReturn(move))
  const possible = moves.filter(({ obstacles }) => obstacles.length === 0)
  if (!options.isCheck && possible.length > 0) {
    await options.confirm('Each stack is down while it returns, and its services and volumes leave Shoal. Go on?')
    for (const move of possible) {
      deps.report(`\nReturning ${titleOf(move)}`)
      const note =
        `${titleOf(move)} may be down until its return is complete: ` +
        'it is stopped in Shoal before it starts in Docker.'
      await withUnfinishedNote(
        () => note,
        async () => moveToDocker(clusters, move, deps),
      )
    }
  }
  const blocked = moves.filter(move => !possible.includes(move))
  if (blocked.length > 0)
    throw refusal(`${blocked.map(titleOf).join(', ')} cannot return: remove the obstacles above and run this again`)
}
