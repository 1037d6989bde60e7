import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { replaceSpec } from './replace-spec.ts'
import { createTestStore } from '../store/test-store.ts'

test('a spec gets a new number also if the same commit has written its service already', async () => {
  const spec = (image: string) => make('ServiceSpec', { annotations: { name: 'web' }, task: { container: { image } } })
  const { store } = await createTestStore({ objects: [{ service: { id: 'web', spec: spec('web:1') } }] })
  const numbers = await store.update(tx =>
    ['web:1', 'web:2', 'web:3'].map(image => {
      const service = tx.get('service', 'web') ?? assert.fail()
      const next = replaceSpec(
        tx,
        service,
        spec(image),
        make('UpdateObjectRequest', { version: service.meta?.version }),
        0,
      )
      tx.update('service', next)
      return next.specVersion
    }),
  )
  assert(
    numbers.every((number, at) => number > (numbers[at - 1] ?? 0)),
    numbers.join(),
  )
})
