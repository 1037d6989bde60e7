import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import { isSameData } from '../../src/base/same-data.ts'
import { isTaskDirty } from './task-dirty.ts'

const node = make('Node', { id: 'n1', description: { hostname: 'h1' } })
const service = (draft: Draft<Service>): Service => make('Service', { id: 's', specVersion: 2, ...draft })
const task = (draft: Draft<Task>): Task =>
  make('Task', { id: 't', serviceId: 's', specVersion: 1, nodeId: 'n1', status: { state: 'running' }, ...draft })

test('a task of the present spec version, or with the same template, is not dirty', () => {
  const spec = { task: { container: { image: 'a' } } }
  assert.equal(
    isTaskDirty(service({ spec }), task({ specVersion: 2, spec: { container: { image: 'b' } } }), node),
    false,
  )
  assert.equal(isTaskDirty(service({ spec }), task({ spec: spec.task }), node), false)
  assert.equal(isTaskDirty(service({ spec }), task({ spec: { container: { image: 'b' } } }), node), true)
})

test('changed constraints replace no task whose node satisfies them', () => {
  const changed = (constraint: string): Service =>
    service({ spec: { task: { container: { image: 'a' }, placement: { constraints: [constraint] } } } })
  const old = task({ spec: { container: { image: 'a' } } })
  assert.equal(isTaskDirty(changed('node.hostname==h1'), old, node), false)
  assert.equal(isTaskDirty(changed('node.hostname==h2'), old, node), true)
  assert.equal(isTaskDirty(changed('node.hostname==h1'), old, undefined), true)
})

test('changed registry credentials replace no task that has its image', () => {
  const changed = service({ spec: { task: { container: { image: 'a', registryAuth: 'new' } } } })
  assert.equal(isTaskDirty(changed, task({ spec: { container: { image: 'a', registryAuth: 'old' } } }), node), false)
  assert.equal(
    isTaskDirty(changed, task({ spec: { container: { image: 'a' } }, status: { state: 'preparing' } }), node),
    true,
  )
})

test('changed ports replace a task, and no endpoint spec equals an empty one', () => {
  const ports = [{ targetPort: 80 }]
  assert.equal(isTaskDirty(service({ spec: { task: {}, endpoint: { ports } } }), task({ spec: {} }), node), true)
  assert.equal(isTaskDirty(service({ spec: { task: {}, endpoint: {} } }), task({ spec: {} }), node), false)
})

test('the comparison of specs goes by content, and treats absent properties as undefined', () => {
  assert.equal(isSameData({ a: [1, { b: Uint8Array.of(1) }] }, { a: [1, { b: Uint8Array.of(1) }], c: undefined }), true)
  assert.equal(isSameData({ a: Uint8Array.of(1) }, { a: Uint8Array.of(2) }), false)
  assert.equal(isSameData({ a: 1 }, { a: 1, b: 0 }), false)
  assert.equal(isSameData([], {}), false)
})

test('a restart window of 0 that is sent where there was none replaces no task, another one does', () => {
  const spec = (windowNs?: number): Draft<Service['spec']> => ({
    task: { restart: { condition: 'any', ...(windowNs !== undefined && { windowNs }) } },
  })
  const old = task({ spec: { restart: { condition: 'any' } } })
  assert.equal(isTaskDirty(service({ spec: spec(0) }), old, node), false)
  assert.equal(
    isTaskDirty(service({ spec: spec() }), task({ spec: { restart: { condition: 'any', windowNs: 0 } } }), node),
    false,
  )
  assert.equal(isTaskDirty(service({ spec: spec(1) }), old, node), true)
})

test('a field that one client omits and another sends empty replaces no task', () => {
  const old = task({ spec: { container: { image: 'a' }, resources: {} } })
  const empty = { limits: {}, reservations: {} }
  const spec = {
    task: { container: { image: 'a:latest', privileges: {}, host: {} }, resources: empty, placement: {} },
  }
  assert.equal(isTaskDirty(service({ spec }), old, node), false)
  const limited = { task: { container: { image: 'a' }, resources: { limits: { pids: 5 } } } }
  assert.equal(isTaskDirty(service({ spec: limited }), old, node), true)
})

test('another order of mounts replaces no task', () => {
  const mounting = (...targets: readonly string[]) => ({ container: { mounts: targets.map(target => ({ target })) } })
  const wanted = service({ spec: { task: mounting('/a', '/z') } })
  assert.deepEqual(
    [
      ['/z', '/a'],
      ['/z', '/b'],
    ].map(old => isTaskDirty(wanted, task({ spec: mounting(...old) }), node)),
    [false, true],
  )
})

test('new sources replace a task only if they are for a port in host mode', () => {
  const spec = { ports: [{ publishedPort: 80, publishMode: 'host' }, { publishedPort: 81 }] } as const
  const isDirty = (port: number): boolean => {
    const annotations = { labels: { [`shoal.ports.${port}.allow`]: '10.0.0.0/8' } }
    return isTaskDirty(
      service({ spec: { annotations, endpoint: spec, task: {} } }),
      task({ spec: {}, endpoint: { spec } }),
      node,
    )
  }
  assert.deepEqual([80, 81].map(isDirty), [true, false])
})
