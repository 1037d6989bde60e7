import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { StoreObject, TaskState } from '../../src/api/generated/objects.ts'
import type { TaskSpec } from '../../src/api/generated/specs.ts'
import { createTestStore } from '../store/test-store.ts'
import { VersionReaper } from './version-reaper.ts'

const USER: Draft<TaskSpec> = {
  container: {
    secrets: [{ secretId: 'old', secretName: 'key' }],
    configs: [{ configId: 'old', configName: 'key' }],
  },
}

async function reaped(...objects: readonly Draft<StoreObject>[]): Promise<readonly string[]> {
  const { store } = await createTestStore({
    objects: [
      { secret: { id: 'old', earlierVersionOf: 'key' } },
      { config: { id: 'old', earlierVersionOf: 'key' } },
      { secret: { id: 'new', spec: { annotations: { name: 'key' } } } },
      ...objects,
    ],
  })
  const reaper = new VersionReaper()
  const view = store.view()
  return [...reaper.keys(view)].filter(key => reaper.decide(view, key).writes.length > 0)
}

test('an earlier secret version stays while a service can use it or a task has not ended', async () => {
  const task = (state: TaskState): Draft<StoreObject> => ({
    task: { id: 't', serviceId: 's', nodeId: 'n', spec: USER, status: { state } },
  })
  assert.deepEqual(await reaped(), ['secret/old', 'config/old'])
  assert.deepEqual(await reaped({ service: { id: 's', spec: { task: USER } } }), [])
  assert.deepEqual(await reaped({ service: { id: 's', spec: {}, previousSpec: { task: USER } } }), [])
  assert.deepEqual(await reaped(task('running')), [])
  assert.deepEqual(await reaped(task('shutdown')), ['secret/old', 'config/old'])
})

test('a change of a service or task that may have been the last user checks the version again', async () => {
  const { store } = await createTestStore({
    objects: [
      { secret: { id: 'old', earlierVersionOf: 'key' } },
      { service: { id: 's', previousSpec: { task: USER } } },
      { task: { id: 't', serviceId: 's', spec: USER, status: { state: 'failed' } } },
    ],
  })
  const view = store.view()
  const [service, task] = [view.get('service', 's'), view.get('task', 't')]
  assert.ok(service && task)
  const { previousSpec: _gone, ...rest } = service
  const reaper = new VersionReaper()
  const keysOf = (change: Parameters<typeof reaper.keysOf>[0]): readonly string[] => [...reaper.keysOf(change, view)]
  assert.deepEqual(keysOf({ kind: 'service', action: 'update', object: rest, old: service }), ['secret/old'])
  assert.deepEqual(keysOf({ kind: 'task', action: 'update', object: task, old: task }), ['secret/old'])
})
