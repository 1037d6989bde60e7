import assert from 'node:assert/strict'
import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { isGpu } from '../../src/api/swarm/host/gpus.ts'
import { writeFakeGpus } from '../../test/support/fake-gpus.ts'
import { ProjectFolder } from '../../test/support/project-folder.ts'
import { offeredResources, deviceWarnings } from './offered-resources.ts'

test('each card is offered once, and node-generic-resources limits the offer', () => {
  using folder = new ProjectFolder({ 'broken.yaml': '{' })
  symlinkSync('missing', join(folder.path, 'dangling.json'))
  writeFakeGpus(folder.path, ['GPU-aa-1', 'GPU-bb-2'])
  assert.deepEqual(offeredResources(['ssd=2'], [folder.path]), [
    { kind: 'ssd', discrete: 2 },
    { kind: 'gpu', named: 'nvidia.com/gpu=GPU-aa-1', aliases: '0' },
    { kind: 'gpu', named: 'nvidia.com/gpu=GPU-bb-2', aliases: '1' },
  ])
  const indexes = (setting: string) =>
    offeredResources([setting], [folder.path])
      .filter(isGpu)
      .map(({ aliases }) => aliases)
  assert.deepEqual(['NVIDIA-GPU=GPU-bb', 'gpu=1', 'gpu=0', 'gpu=9'].map(indexes), [['1'], ['0'], [], ['0', '1']])
})

test('a mistyped UUID offers no other card, and gets a warning', () => {
  using folder = new ProjectFolder({})
  writeFakeGpus(folder.path, ['GPU-aa-1'])
  assert.deepEqual(offeredResources(['gpu=GPU-ab'], [folder.path]), [])
  assert.match(deviceWarnings(['gpu=GPU-ab'], [folder.path]).join(), /No CDI file describes GPU-ab/)
  assert.deepEqual(deviceWarnings(['gpu=GPU-aa', 'gpu=2'], [folder.path]), [])
})

test('a malformed CDI file gets a warning, and does not hide the cards of other files', () => {
  using folder = new ProjectFolder({ 'a.yaml': 'kind: nvidia.com/gpu\ndevices: [null]' })
  writeFakeGpus(folder.path, ['GPU-aa-1'])
  assert.equal(offeredResources([], [folder.path]).length, 1)
  for (const path of [folder.path, join(folder.path, 'a.yaml')])
    assert.match(deviceWarnings([], [path]).join(), /a\.yaml is ignored/)
})

test('a stale file in a folder of lower priority offers no card', () => {
  using stale = new ProjectFolder({})
  using fresh = new ProjectFolder({})
  writeFakeGpus(stale.path, ['GPU-old-1', 'GPU-old-2'])
  writeFakeGpus(fresh.path, ['GPU-new-1'])
  assert.deepEqual(
    offeredResources([], [stale.path, fresh.path]).map(({ named }) => named),
    ['nvidia.com/gpu=GPU-new-1'],
  )
})
