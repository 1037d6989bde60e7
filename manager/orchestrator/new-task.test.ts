import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Cluster } from '../../src/api/generated/objects.ts'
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
