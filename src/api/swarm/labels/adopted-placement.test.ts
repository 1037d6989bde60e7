import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../codec/codec.ts'
import { withAdoptedPlacement } from './adopted-placement.ts'

const PIN = 'node.hostname==tern'
const LABELS = { 'shoal.volume.follow': 'never', 'adopt.placement': `${PIN},shoal.volume.follow` }
const specOf = (constraints: readonly string[], labels = {}) =>
  make('ServiceSpec', {
    annotations: { labels },
    task: { container: { mounts: [{ type: 'bind', source: '/srv' }] }, placement: { constraints } },
  })
const ADOPTED = specOf(['node.role==worker', PIN], LABELS)

test('the unchanged stack file leaves an adopted service as it is', () => {
  assert.deepEqual(withAdoptedPlacement(specOf(['node.role==worker']), ADOPTED), ADOPTED)
})

test("the file's own choices end those of the adoption", () => {
  const own = specOf(['node.hostname == gannet'], { 'shoal.volume.follow': 'always' })
  assert.deepEqual(withAdoptedPlacement(own, ADOPTED), own)
})

test('a constraint that was removed by hand does not come back', () => {
  const edited = withAdoptedPlacement(specOf([], LABELS), ADOPTED)
  assert.deepEqual(withAdoptedPlacement(specOf([]), edited).task?.placement?.constraints, [])
})
