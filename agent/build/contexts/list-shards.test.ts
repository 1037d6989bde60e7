import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FILE_SYNC_RPC } from '../../../src/api/buildkit/methods.ts'
import { make } from '../../../src/api/codec/codec.ts'
import { goMode } from '../buildkit/session/go-file-mode.ts'
import { FileList, FileListUpdate } from './file-list.ts'
import { hasAllDirectories, inShardOrder, shardsOf } from './list-shards.ts'

/** @param paths those of directories end with a slash; `a=b` is a hard link to b */
function listOf(paths: readonly string[]): FileList {
  const update = new FileListUpdate(new FileList(Buffer.alloc(0)))
  for (const text of paths) {
    const [path = '', linkName = ''] = text.replace(/\/$/, '').split('=')
    const stat = make('SentFile', { path, linkName, mode: goMode(text.endsWith('/') ? 'directory' : 'file', 0o755) })
    update.has(stat, FILE_SYNC_RPC.diffCopy.encodeResponse(make('FilePacket', { stat })))
  }
  return update.finish()
}

const folder = (path: string, files: number): readonly string[] => [
  `${path}/`,
  ...Array.from({ length: files }, (_, at) => `${path}/${1000 + at}`),
]
const PACKAGES = Array.from({ length: 40 }, (_, at) => `node_modules/p${10 + at}`)
const PROJECT = [...folder('a*', 100), 'node_modules/', ...PACKAGES.flatMap(path => folder(path, 100)), 'package.json']

test('a directory with most of the files is divided, and a name that is a pattern stays with the rest', () => {
  const shards = shardsOf(listOf(PROJECT))
  assert.deepEqual(shards.flat().sort(), PACKAGES)
  assert.deepEqual(new Set(shards.map(paths => paths.length)), new Set([5]))
})

test('short lists, flat ones and those with hard links have no shards', () => {
  for (const paths of [PROJECT.slice(0, 3_000), folder('flat', 5_000), [...PROJECT, 'z=package.json']])
    assert.deepEqual(shardsOf(listOf(paths)), [])
})

test('a list in the order of its shards keeps that order and those shards', () => {
  const list = listOf(PROJECT)
  const shards = shardsOf(list)
  const ordered = inShardOrder(list, shards)
  const tops = [...ordered].map(({ stat }) => stat.path).filter(path => !/\/\d+$/.test(path))
  assert.deepEqual(tops, ['a*', 'node_modules', 'package.json', ...shards.flat()])
  assert.deepEqual(shardsOf(ordered), shards)
  assert.equal(inShardOrder(ordered, shards), ordered)
})

test('a file whose directory is not listed is noticed', () => {
  assert.equal(hasAllDirectories(listOf(['a/', 'b', 'a/c/', 'a/c/d'])), true)
  assert.equal(hasAllDirectories(listOf(['a', 'a/c/', 'a/c/d'])), false)
})
