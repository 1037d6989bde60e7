import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { NodePluginInfo } from '../../src/api/generated/cluster-volumes.ts'
import type { ClusterVolume, StoreObject, Task } from '../../src/api/generated/objects.ts'
import { createTestStore } from '../store/test-store.ts'
import { explainPlacement } from './explain-placement.ts'
import { planPlacements } from './plan-placements.ts'

type Stored = Draft<StoreObject>

function node(id: string, plugin: Draft<NodePluginInfo> = {}): Stored {
  const description = { hostname: id, csi: { nodes: [{ name: 'disks:latest', ...plugin }] } }
  return { node: { id, status: { state: 'ready' }, description } }
}

function volume(id: string, { spec, ...more }: Draft<ClusterVolume> = {}): Stored {
  const named = { annotations: { name: id }, driver: { name: 'disks' }, access: {}, ...spec }
  return { clustervolume: { id, spec: named, info: { volumeId: id }, ...more } }
}

function task(id: string, source: string, more: Draft<Task> = {}, readOnly = false): Stored {
  const spec = { container: { mounts: [{ type: 'cluster' as const, source, target: '/data', readOnly }] } }
  return { task: { id, serviceId: id, slot: 1, spec, desiredState: 'running', status: { state: 'pending' }, ...more } }
}

function on(nodeId: string, volumeId: string): Draft<Task> {
  return { nodeId, status: { state: 'running' }, clusterVolumes: { mounts: [{ volumeId }] } }
}

/** "volume@node" for each placed task, and the reason for each other one. */
async function plan(...objects: readonly Stored[]): Promise<readonly string[]> {
  const { store } = await createTestStore({ objects })
  return planPlacements(store.view(), 0).placements.map(one => {
    if (one.kind === 'assign') return `${one.clusterVolumes?.mounts[0]?.volumeId}@${one.nodeId}`
    return one.kind === 'explain'
      ? one.err.slice('no suitable node ('.length, -1) + (one.excludesPredecessor ? '!' : '')
      : one.kind
  })
}

test('replicas share the node of a single-node volume, and spread with a multi-node one', async () => {
  const replicas = [1, 2].map(slot => task(`t${slot}`, 'v', { serviceId: 's', slot }))
  const shared = (scope: 'single' | 'multi'): Stored => volume('v', { spec: { access: { scope, sharing: 'all' } } })
  assert.deepEqual(await plan(node('a'), node('b'), shared('single'), ...replicas), ['v@a', 'v@a'])
  assert.deepEqual(await plan(node('a'), node('b'), shared('multi'), ...replicas), ['v@a', 'v@b'])
})

test('the sharing of a volume limits its writers', async () => {
  const tasks = [task('t1', 'v'), task('t2', 'v', {}, true), task('t3', 'v')]
  const [first, reader, second] = await plan(
    node('a'),
    volume('v', { spec: { access: { sharing: 'onewriter' } } }),
    ...tasks,
  )
  assert.deepEqual([first, reader], ['v@a', 'v@a'])
  assert.match(second ?? '', /^volume v is in use by .* on node a \(sharing onewriter\)$/)
  const readOnly = volume('v', { spec: { access: { sharing: 'readonly' } } })
  assert.deepEqual(await plan(node('a'), readOnly, ...tasks.slice(0, 2)), [
    'volume v can only be mounted read-only',
    'v@a',
  ])
})

test("a node needs the plugin, all segments of one of the volume's topologies, and room", async () => {
  const zoned = volume('v', { info: { topology: [{ segments: { Region: 'eu', zone: 'a' } }] } })
  const inside = { topology: { segments: { region: 'eu', zone: 'a', rack: '1' } } }
  const unfit = [node('a', { name: 'other' }), node('b', { topology: { segments: { zone: 'a' } } })]
  const full = [node('c', { ...inside, volumesMax: 1 }), volume('w'), task('user', 'w', on('c', 'w'))]
  assert.deepEqual(await plan(...unfit, ...full, zoned, task('t', 'v')), [
    'volume v needs the CSI plugin disks, which is missing on 1 node; volume v is outside the topology on 1 node; ' +
      "volume v exceeds the plugin's limit of volumes on 1 node",
  ])
  assert.deepEqual(await plan(...unfit, node('c', inside), zoned, task('t', 'v')), ['v@c'])
})

test('a replacement takes the volume of the group that its predecessor had', async () => {
  const group = ['v1', 'v2'].map(id => volume(id, { spec: { group: 'g' } }))
  const old = task('old', 'group:g', { ...on('a', 'v2'), status: { state: 'failed' }, desiredState: 'shutdown' })
  assert.deepEqual(await plan(node('a'), ...group, old, task('t', 'group:g', { restart: { predecessorId: 'old' } })), [
    'v2@a',
  ])
})

test('a start-first update stops the old task first if that holds the volume', async () => {
  const held = volume('v', {
    publications: [{ nodeId: 'a', state: 'published' }],
    claim: { taskId: 'old', nodeId: 'a' },
  })
  const successor = task('t', 'v', { restart: { predecessorId: 'old', byUpdate: true } })
  assert.match((await plan(node('a'), held, task('old', 'v', on('a', 'v')), successor)).join(), /\(sharing none\)!$/)
})

test('a running task is not in its own way when its placement is explained', async () => {
  const { store } = await createTestStore({ objects: [node('a'), volume('v'), task('t', 'v', on('a', 'v'))] })
  assert.deepEqual(explainPlacement(store.view(), store.view().get('task', 't')).nodes[0]?.lacks, [])
})
