import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FILE_SYNC_RPC } from '../../../src/api/buildkit/methods.ts'
import { make } from '../../../src/api/codec/codec.ts'
import type { ClientFile } from '../../../src/api/engine/client-folders.ts'
import { goMode } from '../buildkit/session/go-file-mode.ts'
import { FileList, FileListUpdate, removedFiles } from './file-list.ts'

const file = (path: string, size = 1, linkName = ''): ClientFile =>
  make('SentFile', { path, size, linkName, mode: goMode('file', 0o644) })
const directory = (path: string): ClientFile => make('SentFile', { path, mode: goMode('directory', 0o755) })

/** Compares a client's list as the transfer does. @returns the files whose contents are needed, and the new list */
function update(
  before: FileList,
  files: readonly ClientFile[],
): { readonly needed: readonly string[]; readonly after: FileList; readonly hasSamePaths: boolean } {
  const comparing = new FileListUpdate(before)
  const needed = files.filter(stat => {
    const message = FILE_SYNC_RPC.diffCopy.encodeResponse(make('FilePacket', { stat }))
    return !comparing.isNext(message) && !comparing.has(stat, message)
  })
  for (const { path } of needed) comparing.setDigest(path, Buffer.alloc(32, path))
  return { needed: needed.map(({ path }) => path), after: comparing.finish(), hasSamePaths: comparing.hasSamePaths }
}
const pathsOf = (list: FileList): readonly string[] => [...list].map(({ stat }) => stat.path)

test('an unchanged list stays the same object, and each change needs its file alone', () => {
  const files = [file('a'), directory('d'), file('d/b'), file('d/c'), file('e')]
  const first = update(new FileList(Buffer.alloc(0)), files)
  assert.deepEqual(first.needed, ['a', 'd', 'd/b', 'd/c', 'e'])
  assert.equal(update(first.after, files).after, first.after)

  const changed = [file('0'), file('a'), directory('d'), file('d/c', 2), file('e')]
  const second = update(first.after, changed)
  assert.deepEqual(second.needed, ['0', 'd/c'])
  assert.deepEqual(pathsOf(second.after), ['0', 'a', 'd', 'd/c', 'e'])
  assert.deepEqual([...removedFiles(first.after, second.after)], ['d/b'])
  assert.equal([...second.after][1]?.content, Buffer.alloc(32, 'a').toString('hex'))
  assert.deepEqual(pathsOf(update(second.after, []).after), [])
})

test('a hard link is needed again with the file that it names', () => {
  const linked = (size: number): readonly ClientFile[] => [file('a', size), file('b'), file('c', size, 'a')]
  const first = update(new FileList(Buffer.alloc(0)), linked(1))
  const [a, , c] = first.after
  assert.equal(c?.content, a?.content)
  assert.deepEqual(update(first.after, linked(2)).needed, ['a', 'c'])
  assert.deepEqual(update(first.after, [file('a'), file('b', 2), file('c', 1, 'a')]).needed, ['b'])
})

test('what was in a directory is not removed behind the link that replaces it', () => {
  const before = update(new FileList(Buffer.alloc(0)), [directory('d'), directory('d/e'), file('d/e/f'), file('g')])
  const link = make('SentFile', { path: 'd', mode: goMode('symlink', 0o777), linkName: '/elsewhere' })
  assert.deepEqual([...removedFiles(before.after, update(before.after, [link]).after)], ['g'])
  assert.deepEqual([...removedFiles(before.after, update(before.after, [file('g')]).after)], ['d'])
})

test('an update knows that no file was removed when files were only edited', () => {
  const { after: before } = update(new FileList(Buffer.alloc(0)), [file('a'), directory('d'), file('d/b'), file('e')])
  const edited = update(before, [file('a', 2), directory('d'), file('d/b'), file('e', 2)])
  assert.deepEqual([edited.needed, edited.hasSamePaths], [['a', 'e'], true])
  assert.deepEqual(pathsOf(edited.after), pathsOf(before))
  for (const files of [
    [directory('d'), file('d/b'), file('e')],
    [file('a'), file('d'), file('e')],
    [file('a', 2), directory('d'), file('d/b')],
  ])
    assert.equal(update(before, files).hasSamePaths, false)
})
