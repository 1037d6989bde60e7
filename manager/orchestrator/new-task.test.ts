import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Cluster, Service } from '../../src/api/generated/objects.ts'
import type { TaskSpec } from '../../src/api/generated/specs.ts'
import { newTask } from './new-task.ts'

const CLUSTER = make('Cluster', { spec: { annotations: { name: 'default' }, logDriver: { name: 'syslog' } } })

test("a task's log driver comes from its service, else from the cluster, else from its node", () => {
  const driver = (task: Draft<TaskSpec>, cluster?: Cluster): string | undefined =>
    newTask({
      id: 't',
      service: make('Service', { id: 's', spec: { annotations: { name: 'web' }, task } }),
      cluster,
      slot: 1,
      nodeId: '',
      desiredState: 'running',
      nowMs: 1,
    }).logDriver?.name
  assert.deepEqual(
    [driver({ logDriver: { name: 'local' } }, CLUSTER), driver({}, CLUSTER), driver({})],
    ['local', 'syslog', undefined],
  )
})

test('a health check may end a start only in a version of `shoal up` that has run well, and is restarted', () => {
  const specOf = (task: Draft<TaskSpec> = {}) => ({
    annotations: { name: 'web', labels: { 'compose.service': 'web' } },
    task: { container: { image: 'web:1' }, ...task },
  })
  const hungStarts = (draft: Draft<Service>): number | undefined => {
    const service = make('Service', { spec: specOf(), ...draft })
    return newTask({ id: 't', service, cluster: undefined, slot: 1, nodeId: '', desiredState: 'running', nowMs: 1 })
      .hungStarts
  }
  assert.equal(hungStarts({}), 0)
  assert.equal(hungStarts({ spec: specOf({ forceUpdate: 1 }), lastGood: { spec: specOf() } }), 0)
  assert.equal(hungStarts({ lastGood: {} }), undefined)
  assert.equal(hungStarts({ lastGood: { spec: specOf({ container: { image: 'web:0' } }) } }), undefined)
  assert.equal(hungStarts({ spec: specOf({ restart: { condition: 'none' } }) }), undefined)
})
