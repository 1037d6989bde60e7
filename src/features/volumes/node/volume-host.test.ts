import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../../api/codec/codec.ts'
import { mustOutwait, type MountingContainer } from './volume-host.ts'

const SERVER = make('Task', { serviceAnnotations: { name: 'files' } })

function stopping(service: string, ...writes: readonly string[]): MountingContainer {
  return { id: 'c', name: `${service}.1`, imageId: 'i', taskId: 't', stack: undefined, service, writes }
}

test('a server waits for a stopping task of another service only if both write the same volume', () => {
  assert.equal(mustOutwait(SERVER, ['videos'], stopping('encoder', 'videos')), true)
  assert.equal(mustOutwait(SERVER, [], stopping('encoder', 'videos')), false)
  assert.equal(mustOutwait(SERVER, ['videos'], stopping('encoder')), false)
  assert.equal(mustOutwait(SERVER, ['cache'], stopping('encoder', 'videos')), false)
})

test('a reader waits for its own predecessor, and a job or one-off task for the last writes', () => {
  assert.equal(mustOutwait(SERVER, [], stopping('files')), true)
  for (const task of [make('Task', { jobIteration: 0 }), make('Task', { oneOff: {} })])
    assert.equal(mustOutwait(task, [], stopping('encoder', 'videos')), true)
})
