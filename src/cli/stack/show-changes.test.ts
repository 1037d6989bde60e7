import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { StackChange } from '../../api/engine/stack-json.ts'
import { countChanges, formatChanges } from './show-changes.ts'

const CHANGES: readonly StackChange[] = [
  { Kind: 'network', Name: 'shop_default', Action: 'none', Fields: [] },
  {
    Kind: 'service',
    Name: 'shop_web',
    Action: 'update',
    Fields: [{ Path: 'TaskTemplate.ContainerSpec.Image', Before: 'web:1', After: 'web:2' }],
    Restarts: 2,
    Nodes: [{ Hostname: 'alpha', Tasks: 1 }],
    Problems: ['1 task has no place now: no suitable node'],
  },
  {
    Kind: 'config',
    Name: 'shop_conf',
    Action: 'update',
    Fields: [{ Path: 'Data', Before: 'a\nb\nc\n', After: 'a\nx\nc\n' }],
  },
  { Kind: 'service', Name: 'shop_old', Action: 'remove', Fields: [], Restarts: 1 },
]

test('a plan prints a line per changed object, with its changed fields below', () => {
  assert.equal(
    formatChanges(CHANGES),
    `~ service shop_web: recreates 2 replicas, new tasks go to alpha (1)
    TaskTemplate.ContainerSpec.Image: web:1 -> web:2
    ! 1 task has no place now: no suitable node
~ config shop_conf
    Data:
      - b
      + x
- service shop_old: stops 1 replica`,
  )
  assert.equal(countChanges(CHANGES), '0 to create, 2 to update, 1 to remove')
})

test('a plan says that the replicas which scaling removes are stopped, and not recreated', () => {
  const Fields = [{ Path: 'Mode.Replicated.Replicas', Before: 3, After: 1 }]
  const titleOf = (Restarts: number): string =>
    formatChanges([{ Kind: 'service', Name: 'web', Action: 'update', Fields, Restarts }], () => [])
  assert.equal(titleOf(2), '~ service web: stops 2 replicas')
  assert.equal(titleOf(3), '~ service web: recreates 1 replica, stops 2 replicas')
})
