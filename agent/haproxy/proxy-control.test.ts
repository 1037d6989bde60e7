import assert from 'node:assert/strict'
import { test } from 'node:test'
import { serverCommands } from './proxy-control.ts'

test('a new task gets requests before the old one is taken out', () => {
  const free = { address: '', port: 0, weight: 0 }
  const task = (address: string): Omit<Parameters<typeof serverCommands>[1][number], 'name'> => ({
    address,
    port: 80,
    weight: 100,
  })
  const before = [task('10.0.0.1'), free, task('10.0.0.3')]
  const after = [free, task('10.0.0.2'), task('10.0.0.3')]
  const named = (places: typeof before): Parameters<typeof serverCommands>[1] =>
    places.map((place, at) => ({ ...place, name: `s${at + 1}` }))
  assert.deepEqual(serverCommands('web', named(before), named(after)), [
    'set server web/s2 state maint',
    'set server web/s2 addr 10.0.0.2 port 80',
    'set server web/s2 weight 100',
    'set server web/s2 state ready',
    'set server web/s1 state maint',
  ])
})
