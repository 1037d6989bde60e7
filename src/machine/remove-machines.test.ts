import assert from 'node:assert/strict'
import test from 'node:test'
import { volumesLost } from './remove-machines.ts'

test('the volumes that a deleted machine would take along are named: those that no drain moves', () => {
  const machines = [
    { Name: 'cloud', NodeID: 'a', Driver: 'hetzner' },
    { Name: 'own', NodeID: 'b', Driver: 'ssh' },
  ]
  const volumes = ['a', 'b', 'c'].flatMap(NodeID => [
    { Name: `used-${NodeID}`, NodeID, Services: ['db'] },
    { Name: `left-${NodeID}`, NodeID, Services: [] },
  ])
  const names = (isEnding: boolean) => volumesLost(machines, volumes, isEnding).map(line => line.split(/[ ,]/)[2])
  assert.deepEqual([names(false), names(true)], [['left-a'], ['used-a', 'left-a']])
})
