import assert from 'node:assert/strict'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ProjectFolder } from '../../../../test/support/project-folder.ts'
import { readStates } from './host-path-routes.ts'

test('paths are compared by the names and sizes of all their files, and folders alone are no files', async () => {
  const files = { 'one/films/a': '1', 'same/films/a': '2', 'same/lost+found/x': '', 'other/films/a': '12' }
  using folder = new ProjectFolder(files)
  mkdirSync(join(folder.path, 'bare/films'), { recursive: true })
  const paths = ['one', 'same', 'other', 'bare', 'one/films/a', 'missing'].map(name => join(folder.path, name))
  const states = await readStates(paths, new AbortController().signal)
  const [one, same, other] = paths.map(path => states[path]?.Digest)
  assert.deepEqual([one === same, one === other], [true, false])
  assert.deepEqual(
    paths.map(path => states[path]?.HasFiles),
    [true, true, true, false, true, undefined],
  )
})
