import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import { createTestStore } from '../store/test-store.ts'
import { createClusterVolume, removeClusterVolume, updateClusterVolume } from './cluster-volume-commands.ts'

const SPEC = make('ClusterVolumeSpec', { annotations: { name: 'data' }, driver: { name: 'disks' } })

test('no cluster volume is stored while a manager, or a node about to become one, runs a pre-release', async () => {
  const { store } = await createTestStore({
    objects: [
      { node: { id: 'new', role: 'manager', description: { capability: CAPABILITY } } },
      {
        node: {
          id: 'old',
          role: 'worker',
          spec: { role: 'manager' },
          description: { hostname: 'beta', engineVersion: '0.1.0' },
        },
      },
      { node: { id: 'worker', role: 'worker' } },
    ],
  })
  const create = (): Promise<void> => store.update(tx => createClusterVolume(tx, 'v', SPEC))
  await assert.rejects(create, {
    code: 'no-cluster-volumes-yet',
    message: /need Shoal 0\.1\.0 or later on all managers: upgrade beta \(0\.1\.0-pre\.1\)$/,
  })
  await store.update(tx => tx.remove('node', 'old'))
  await create()
  assert.equal(store.view().findByName('clustervolume', 'data')?.id, 'v')
})

test('an update of a cluster volume needs its version, and changes only the availability', async () => {
  const { store } = await createTestStore({ objects: [{ clustervolume: { id: 'v', spec: SPEC } }] })
  const version = store.view().get('clustervolume', 'v')?.meta?.version
  const spec = { clustervolume: { ...SPEC, group: 'other', availability: 'pause' as const } }
  const update = (): Promise<void> =>
    store.update(tx => updateClusterVolume(tx, make('UpdateObjectRequest', { id: 'v', version, spec })))
  await update()
  assert.deepEqual(store.view().get('clustervolume', 'v')?.spec, { ...SPEC, availability: 'pause' })
  await assert.rejects(update, { code: 'out-of-sequence' })
})

test('the name of a removed cluster volume stays taken until its plugin has deleted it', async () => {
  const { store } = await createTestStore({ objects: [{ clustervolume: { id: 'v', spec: SPEC } }] })
  await store.update(tx => removeClusterVolume(tx, 'data', false))
  await assert.rejects(
    store.update(tx => createClusterVolume(tx, 'w', SPEC)),
    /volume data is still being deleted/,
  )
})
