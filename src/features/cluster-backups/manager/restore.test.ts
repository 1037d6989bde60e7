import assert from 'node:assert/strict'
import test from 'node:test'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { fromStoreObject } from '../../../../manager/store/store-object.ts'
import { StoreState } from '../../../../manager/store/store-state.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { BackupOrder, BackupReason } from '../../../api/generated/cluster-backups.ts'
import type { StoreObject } from '../../../api/generated/objects.ts'
import type { Mount, ServiceSpec } from '../../../api/generated/specs.ts'
import { CAPABILITY } from '../../../api/swarm/capability.ts'
import { THROWAWAY_LABEL } from '../../../api/swarm/stack.ts'
import { settingsForNodes } from '../../../api/swarm/volume/backup-settings.ts'
import { testStackName, testStackOf } from '../model.ts'
import { testCopy } from './isolate.ts'
import { chooseEntry } from './manifest.ts'
import { NodeMap } from './node-map.ts'

function viewOf(...objects: readonly Draft<StoreObject>[]): StoreView {
  return StoreState.of(
    0,
    objects.map(object => fromStoreObject(make('StoreObject', object))),
  )
}

function node(id: string, hostname: string, role: 'manager' | 'worker'): Draft<StoreObject> {
  return {
    node: {
      id,
      role,
      spec: { role, availability: 'active' },
      status: { state: 'ready' },
      description: { hostname, capability: CAPABILITY },
    },
  }
}

/** @param entries oldest first, as "ID SERIES [REASON]" */
function choose(order: Draft<BackupOrder>, ...entries: readonly string[]): string {
  const listed = entries
    .map(text => text.split(' '))
    .map(([id, series, reason = 'manual']) =>
      make('BackupEntry', {
        id,
        series,
        reason: reason as BackupReason,
        isWhole: reason === 'manual',
        stacks: ['shop'],
      }),
    )
  return chooseEntry(viewOf({ cluster: { id: 'own' } }), listed, make('BackupOrder', { action: 'restore', ...order }))
    .id
}

test("a new cluster restores the lost cluster's newest backup, and does not guess between two clusters", () => {
  assert.equal(choose({}, 'a first', 'b lost', 'c lost', 'd lost deployment', 'e own'), 'c')
  assert.throws(() => choose({}, 'a staging', 'b production', 'c staging'), /several clusters/)
  assert.equal(choose({ backupId: 'b' }, 'a staging', 'b production', 'c staging'), 'b')
})

test('a stack gets the backup that undoes a restore only by its id', () => {
  assert.equal(choose({ stack: 'shop' }, 'a own', 'b trial', 'c own restore'), 'a')
  assert.equal(choose({ stack: 'shop' }, 'a lost', 'b own restore'), 'a')
  assert.equal(choose({ stack: 'shop', backupId: 'b' }, 'a own', 'b own restore'), 'b')
})

test('constraints follow lost nodes to their stand-ins, and a role that no node has is dropped', () => {
  const saved = viewOf(node('1', 'a', 'manager'), node('2', 'b', 'worker'))
  const nodes = new NodeMap(saved, viewOf(node('3', 'b', 'manager'), node('4', 'c', 'manager')))
  const constraints = ['node.hostname == A', 'node.id==2', 'node.role==worker', 'node.labels.disk==ssd']
  const { task } = nodes.mapSpec(make('ServiceSpec', { task: { placement: { constraints } } }))
  assert.deepEqual(task?.placement?.constraints, ['node.hostname==c', 'node.id==3', 'node.labels.disk==ssd'])
})

test('the copy of a test shares no name, port, route or outside storage with the real stack', () => {
  const service = (name: string, labels: Record<string, string>, ...mounts: Draft<Mount>[]): Draft<ServiceSpec> => ({
    annotations: { name: `shop_${name}`, labels },
    replicated: { replicas: 1 },
    endpoint: { ports: [{ publishedPort: 80 }] },
    task: { container: { mounts } },
  })
  const services = [
    service('db', { 'shoal.http': 'shop.test', 'shoal.volume.backup': 'own' }, { type: 'volume', source: 'shop_data' }),
    service('web', { 'shoal.depends-on': 'files' }),
    service('files', {}, { type: 'volume', source: 'nfs', volume: { driver: { options: { type: 'nfs' } } } }),
    service('agent', {}, { type: 'bind', source: '/var/run/docker.sock', readOnly: true }),
  ]
  const real = {
    name: 'shop',
    content: make('StackContent', { services }),
    shared: make('StackContent', {}),
    finished: new Map(),
    volumes: [],
  }
  const { content, skipped } = testCopy(real, 't')
  assert.deepEqual(skipped, [
    'shop_web (depends on files)',
    'shop_files (mounts nfs)',
    'shop_agent (mounts /var/run/docker.sock)',
  ])
  assert.deepEqual(
    content.services.map(({ annotations, endpoint, task }) => [
      annotations,
      endpoint?.ports,
      task?.container?.mounts[0]?.source,
      task?.networks[0]?.target,
    ]),
    [[{ name: 't_db', labels: { [THROWAWAY_LABEL]: 'true' } }, [], 't_shop_data', 't_1']],
  )
  assert.deepEqual(
    content.networks.map(({ annotations, internal }) => [annotations?.name, internal]),
    [['t_1', true]],
  )
})

test('nodes get the settings without the key of the state', () => {
  assert.doesNotMatch(settingsForNodes('RESTIC_REPOSITORY=/r\nRESTIC_PASSWORD=p\nSHOAL_STATE_KEY=sesame'), /sesame/)
})

test("a user's stack with a similar name is not taken for a test's", () => {
  const name = testStackName('k1x7dq0m3v5t9hwz')
  assert.deepEqual([`${name}_data`, 'shoal-test-postgres_data'].map(testStackOf), [name, undefined])
})
