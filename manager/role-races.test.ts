/**
 * Concurrent promotions, demotions, leaves and removals in random order, on whole managers: no accepted command costs
 * the quorum, and in the end every node has its desired role.
 */
import assert from 'node:assert/strict'
import test from 'node:test'
import { RoleWorld } from '../test/support/role-world.ts'
import { rounds } from '../test/support/rounds.ts'

const SEEDS = Array.from({ length: rounds(6) }, (_, at) => at + 1)
const BATCHES = 7

for (const seed of SEEDS) {
  test(
    'roles asked for at once come about, and the managers never lose their ' + `quorum by it (seed ${seed})`,
    async () => {
      await using world = await RoleWorld.start(seed, 3 + (seed % 3))
      for (let batch = 0; batch < BATCHES; batch++) {
        await world.batch()
        await world.checkWritable()
      }
      world.reviveAll()
      await world.untilConverged()
    },
  )
}

test('demoting the last two managers at once succeeds for one and is refused for the last', async () => {
  await using world = await RoleWorld.start(7, 2)
  await world.during(async () => {
    await Promise.all([world.setRole('h1', 'worker', 'h1'), world.setRole('h2', 'worker', 'h2')])
  })
  assert.deepEqual(
    world.outcomes.map(({ code }) => code).filter(code => code === '').length,
    1,
    JSON.stringify(world.outcomes),
  )
  await world.untilConverged()
  const [last] = world.managers()
  assert(last !== undefined)
  await world.during(() => world.setRole(last, 'worker', last))
  assert.equal(world.outcomes.at(-1)?.code, 'last-manager')
  await world.checkWritable()
})

test('with one of three managers away only that one can be demoted, and the error says why', async () => {
  await using world = await RoleWorld.start(8, 3)
  await world.kill('h3')
  await world.during(() => world.setRole('h2', 'worker', 'h1'))
  assert.equal(world.outcomes.at(-1)?.code, 'quorum-loss')
  assert.match(
    world.outcomes.at(-1)?.message ?? '',
    /can't remove member from the raft: this would result in a loss of quorum/,
  )
  await world.during(() => world.setRole('h3', 'worker', 'h2'))
  assert.equal(world.outcomes.at(-1)?.code, '')
  await world.checkWritable()
  world.reviveAll()
  await world.untilConverged()
  assert.deepEqual(world.managers(), ['h1', 'h2'])
})

test('a late join of a demoted node is refused, and its manager reports what to do', async () => {
  await using world = await RoleWorld.start(9, 3)
  await world.during(() => world.setRole('h3', 'worker', 'h1'))
  await world.untilConverged()
  const manager = await world.startUnwanted('h3')
  await world.until('it was refused', () =>
    /is not to be a manager of this cluster: promote it first with docker node promote/.test(manager.status().error),
  )
  assert.deepEqual(await world.during(() => world.voters()), ['h1', 'h2'])
  await world.during(() => world.setRole('h3', 'manager', 'h1'))
  await world.untilConverged()
  assert.equal(manager.status().error, '')
})
