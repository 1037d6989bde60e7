import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { adoptRestoredState } from '../restored-cluster.ts'
import { createTestStore } from '../store/test-store.ts'
import { dueSteps, storeResult } from './controller-steps.ts'
import { storeReport } from './node-assignments.ts'
import { PublicationReconciler } from './publication-reconciler.ts'

/** Restores a state in which the volume and its task are on node a, which then reconnects. */
async function restore(state: 'running' | 'assigned') {
  const node = (id: string) => ({ node: { id, description: { csi: { nodes: [{ name: 'disks', nodeId: id }] } } } })
  const { store } = await createTestStore({
    objects: [
      node('a'),
      node('b'),
      {
        clustervolume: {
          id: 'v',
          spec: { driver: { name: 'disks' } },
          info: { volumeId: 'disk' },
          lastPublication: 1,
          publications: [{ number: 1, nodeId: 'a', csiNodeId: 'a', state: 'published' }],
        },
      },
      {
        task: {
          id: 't',
          nodeId: 'a',
          desiredState: 'running',
          status: { state },
          clusterVolumes: { mounts: [{ volumeId: 'v' }] },
        },
      },
    ],
  })
  await adoptRestoredState(store, { nodeId: 'm', nowMs: 1, availability: 'active', workerGraceMs: 0 })
  await store.update(tx =>
    tx.update('node', make('Node', { ...tx.get('node', 'a'), status: { state: 'ready' }, readySinceMs: 2 })),
  )
  const volume = () => store.view().get('clustervolume', 'v')!
  const calls: string[] = []
  return {
    calls,
    unmount: (nodeId: string, publication: number) =>
      store.update(tx =>
        storeReport(tx, nodeId, make('ReportVolumeRequest', { id: 'v', publication, isUnmounted: true })),
      ),
    async settle(): Promise<readonly string[]> {
      for (let round = 0; round < 4; round++) {
        for (const write of new PublicationReconciler().decide(store.view(), 'v', 60_000).writes)
          if (write.action === 'update' && write.kind === 'clustervolume')
            await store.update(tx => tx.update('clustervolume', write.object))
        for (const step of dueSteps(volume())) {
          if ('publication' in step) calls.push(`${step.kind} ${step.publication.nodeId}`)
          await store.update(tx => storeResult(tx, 'v', step, {}))
        }
      }
      return volume().publications.map(one => `${one.nodeId} ${one.state}`)
    },
  }
}

test('after a restore, a new task gets its volume only once every node has released it', async () => {
  const cluster = await restore('assigned')
  await cluster.unmount('a', 1)
  assert.deepEqual(await cluster.settle(), ['b pending-node-unpublish'])
  await cluster.unmount('b', 2)
  assert.deepEqual(await cluster.settle(), ['a published'])
  assert.deepEqual(cluster.calls, ['unpublish a', 'unpublish b', 'publish a'])
})

test('after a restore, a task that still runs keeps its volume without waiting for lost nodes', async () => {
  const cluster = await restore('running')
  assert.deepEqual([await cluster.settle(), cluster.calls], [['a published'], []])
})
