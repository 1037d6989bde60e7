import assert from 'node:assert/strict'
import test from 'node:test'
import { TaskWorld } from '../../../../test/support/task-world.ts'
import { listVolumes } from './list-volumes.ts'
import { NodeInventories } from './node-inventories.ts'

test('moved or restored data is being installed until its own node reports the new epoch', async () => {
  const volume = { id: 'db', nodeId: 'n1', hasData: true, epoch: 2, spec: { annotations: { name: 'db' } } }
  const world = await TaskWorld.create([{ node: { id: 'n1', status: { state: 'ready' } } }, { volume }], [])
  const inventories = new NodeInventories()
  const installingAfter = (nodeId: string, epoch: number): boolean | undefined => {
    inventories.record(nodeId, { held: { db: epoch } })
    return listVolumes(world.store.view(), { nowMs: 0, inventories, progressOf: () => undefined }).volumes[0]
      ?.installing
  }
  assert.deepEqual(
    [installingAfter('n1', 1), installingAfter('n2', 2), installingAfter('n1', 2)],
    [true, true, undefined],
  )
})
