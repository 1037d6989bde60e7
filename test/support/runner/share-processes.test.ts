import assert from 'node:assert/strict'
import { test } from 'node:test'
import { shareProcesses } from './share-processes.ts'

test('neighbouring files share a process, unless one has hooks of its own', () => {
  const files = ['src/a/one', 'src/a/hooks', 'src/a/deep/two', 'src/b/three']
  assert.deepEqual(
    [...shareProcesses(files, file => (file.endsWith('hooks') ? 'import x\nafter(stop)' : 'test(one)'))],
    [
      ['src/a/one and 1 more', ['src/a/one', 'src/a/deep/two']],
      ['src/a/hooks', ['src/a/hooks']],
      ['src/b/three', ['src/b/three']],
    ],
  )
})

test('each file is in exactly one process', () => {
  const files = Array.from({ length: 40 }, (_, at) => `src/a/${at}`)
  const groups = [...shareProcesses(files, () => '').values()]
  assert.deepEqual(groups.flat(), files)
  assert.equal(groups.length, 3)
})
