import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../codec/codec.ts'
import { withNewestLogin } from './last-good.ts'

test('a rollback keeps the newest login, but never gives it to another registry', () => {
  const spec = (image: string, registryAuth: string) =>
    make('ServiceSpec', { task: { container: { image, registryAuth } } })
  const loginFor = (image: string) =>
    withNewestLogin(spec(image, 'monday'), spec('a.test/app:2', 'tuesday')).task?.container?.registryAuth
  assert.deepEqual(['a.test/app:1', 'b.test/app:1', 'app:1'].map(loginFor), ['tuesday', 'monday', 'monday'])
})
