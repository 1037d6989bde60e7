import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { test, type TestContext } from 'node:test'
import type { FileSelection, Shards } from '../../../src/api/engine/client-folders.ts'
import { sha256Hex } from '../../../src/system/sha256.ts'
import { createTarParser } from '../../../src/system/tar.ts'
import { DIRECTORY, senderOf, symlinkTo, type FakeFile, type FakeFolder } from '../../../test/support/listed-folder.ts'
import { changesAsTar } from './changes-as-tar.ts'
import { FileIndex } from './file-index.ts'
import { FileList } from './file-list.ts'
import { ListChanges } from './list-changes.ts'
import { mayHaveCrossShardHardLinks, shardsOf } from './list-shards.ts'
import { comparePaths, modifiedNanosOf, statOf } from './listed-file.ts'
import { Listing } from './listing.ts'
import { Pace } from './pace.ts'
import { RecordFile } from './record-file.ts'

const ALL: FileSelection = { includes: [], excludes: [], paths: [] }
const PACE = new Pace({ sleep: async () => undefined }, () => undefined)

interface Update {
  readonly changes: ListChanges
  readonly removed: readonly string[]
  /** Entries of the tar, as "name" or "name=contents". */
  readonly written: readonly string[]
  readonly sent: readonly string[]
}

/** Brings a list up to date again and again, as a kept folder does. */
function updater(t: TestContext): (folder: FakeFolder, shards?: Shards, isSorted?: boolean) => Promise<Update> {
  let before = new FileList(new RecordFile(''))
  return async (folder, shards = [], isSorted = true) => {
    const directory = mkdtempSync(join(tmpdir(), 'lists-'))
    const changes = new ListChanges(before, directory)
    t.after(() => {
      changes[Symbol.dispose]()
      rmSync(directory, { recursive: true })
    })
    const sent: string[] = []
    using listing = new Listing({ selection: ALL, sender: senderOf(folder, { sent, isSorted }) }, shards, directory)
    await listing.complete()
    await changes.compare(listing.files(), PACE)
    const chunks: Uint8Array[] = []
    for await (const chunk of changesAsTar(changes, listing, PACE)) chunks.push(chunk)
    const written: string[] = []
    for await (const entry of Readable.from(chunks).pipe(createTarParser()))
      written.push([entry.header.name, await text(entry)].filter(part => part !== '').join('='))
    before = changes.after
    return { changes, removed: [...changes.removals()], written, sent }
  }
}

const indexOf = ({ changes }: Update, path = ''): readonly string[] =>
  [...(new FileIndex('/r', changes.after, new Map()).walk(join('/r', path)) ?? [])].map(
    file => `${file.path} ${file.content}`,
  )

test('each change needs its file alone, and the time of its directory', async t => {
  const update = updater(t)
  const files = { a: { text: 'a' }, d: DIRECTORY, 'd/b': { text: 'b' }, 'd/c': { text: 'c' }, 'd.e': {} }
  const first = await update(files)
  assert.deepEqual(
    [first.written, first.sent],
    [
      ['a=a', 'd/', 'd/b=b', 'd/c=c', 'd.e'],
      ['a', 'd/b', 'd/c'],
    ],
  )
  assert.equal((await update(files)).changes.isEmpty, true)

  const edited = await update({ ...files, 'd/c': { text: 'cc' } })
  assert.deepEqual([edited.written, edited.changes.hasAddedOrRemovedPaths], [['d/', 'd/c=cc'], false])
  assert.deepEqual(indexOf(edited, 'd'), ['d ', `d/b ${sha256Hex('b')}`, `d/c ${sha256Hex('cc')}`])

  const fewer = await update({ d: DIRECTORY, 'd/b': { text: 'b' } })
  assert.deepEqual([fewer.removed, fewer.written], [['a', 'd/c', 'd.e'], ['d/']])
  assert.deepEqual(indexOf(fewer, 'a'), [])
})

test('as with BuildKit, an edit that keeps size and time is not seen', async t => {
  const update = updater(t)
  await update({ a: { text: 'a' } })
  assert.deepEqual((await update({ a: { text: 'b' } })).written, [])
  assert.deepEqual((await update({ a: { text: 'b', modifiedNanos: 1 } })).written, ['a=b'])
})

test('nothing is removed behind the link that replaces a directory', async t => {
  const update = updater(t)
  const tree = { d: DIRECTORY, 'd/e': DIRECTORY, 'd/e/f': { text: 'f' } }
  await update(tree)
  const linked = await update({ d: symlinkTo('/elsewhere') })
  assert.deepEqual([linked.removed, linked.written], [['d'], ['d']])
  const back = await update(tree)
  assert.deepEqual([back.removed, back.written], [['d'], ['d/', 'd/e/', 'd/e/f=f']])
})

test('attributes count in any order, and a directory that loses one is made again', async t => {
  const update = updater(t)
  const [a, b] = [{ 'user.a': Buffer.of(1) }, { 'user.b': Buffer.of(2) }]
  const tree = (xattrs: Record<string, Buffer>): FakeFolder => ({ d: { ...DIRECTORY, xattrs }, 'd/f': { text: 'f' } })
  await update(tree({ ...a, ...b }))
  assert.equal((await update(tree({ ...b, ...a }))).changes.isEmpty, true)
  const lost = await update(tree(a))
  assert.deepEqual([lost.removed, lost.written], [['d'], ['d/', 'd/f=f']])
})

test('a hard link has the checksum of its file, and is made again with it', async t => {
  const update = updater(t)
  const linked = (contents: string): FakeFolder => ({ a: { text: contents }, c: { linkName: 'a' } })
  await update(linked('1'))
  const second = await update(linked('22'))
  assert.deepEqual([second.written, indexOf(second, 'c')], [['a=22', 'c'], [`c ${sha256Hex('22')}`]])
})

test('a file that arrives in another size counts as it arrives, and is asked for again', async t => {
  const update = updater(t)
  const unreadable = { grown: { size: 1, text: 'more' }, large: { size: 1 << 23 }, small: { size: 6 } }
  const first = await update(unreadable)
  assert.deepEqual([first.written, first.changes.after.hasFilesToRefetch], [['grown=more', 'large', 'small'], true])
  assert.deepEqual((await update({ small: { text: 'secret' } })).written, ['small=secret'])
  await assert.rejects(update({ cut: { size: 1 << 23, text: 'x' } }), /cut changed while it was sent/)
})

test('a list that no folder has is refused before anything is fetched', async t => {
  const lists: readonly (readonly [FakeFolder, RegExp])[] = [
    [{ b: {}, a: {} }, /"a" is out of order/],
    [{ 'd/f': {} }, /in no listed directory/],
    [{ d: symlinkTo('/'), 'd/f': {} }, /in no listed directory/],
    [{ '..': DIRECTORY }, /in no listed directory/],
    [{ '/a': {} }, /in no listed directory/],
    [{ a: { size: -1 } }, /negative size/],
    [{ a: { size: 2 ** 34 }, b: { size: 2 ** 34 + 1 } }, /larger than/],
    [{ a: symlinkTo('/'), b: { linkName: 'a' } }, /hard link to no file/],
  ]
  for (const [folder, error] of lists) await assert.rejects(updater(t)(folder, [], false), error)
})

test('paths are ordered by the bytes of their names, and times are exact', () => {
  const ordered = ['a', 'a/b', 'a b', 'a.b', 'é', '\uff21', '😀']
  assert.deepEqual(ordered.toReversed().sort(comparePaths), ordered)
  const message = Buffer.from('120d0a016130959a97ece39fe7cb17', 'hex')
  assert.equal(modifiedNanosOf({ message, stat: statOf(message) }), 1_700_000_000_123_456_789n)
})

const PACKAGES = Array.from({ length: 40 }, (_, at) => `modules/p${10 + at}`)
const PROJECT: FakeFolder = Object.fromEntries<FakeFile>([
  ['modules', DIRECTORY],
  ...['a*', ...PACKAGES].flatMap((path, at): [string, FakeFile][] => [
    [path, DIRECTORY],
    ...Array.from({ length: 100 }, (_, file): [string, FakeFile] => [
      `${path}/${'f'.repeat(40)}${file}`,
      { modifiedNanos: at * 100 + file },
    ]),
  ]),
])

test('a large folder is listed in shards, of directories that are wholly selected', async t => {
  const update = updater(t)
  const { changes } = await update(PROJECT)
  const shards = await shardsOf(changes, ALL, PACE)
  assert.deepEqual([shards.flat().sort(), shards.length], [PACKAGES, 8])
  const selected = async (selection: Partial<FileSelection>): Promise<number> =>
    (await shardsOf(changes, { ...ALL, ...selection }, PACE)).flat().length
  assert.equal(await selected({ paths: PACKAGES.slice(10) }), 30)
  assert.equal(await selected({ paths: ['modules'], excludes: ['x', '!x/y'] }), 40)
  assert.equal(await selected({ paths: ['modules/*/f*'] }), 0)
  assert.equal(await selected({ excludes: ['x', '!**/y'] }), 0)
  assert.deepEqual(await shardsOf({ ...changes, hasHardLinks: true }, ALL, PACE), [])

  assert.equal((await update(PROJECT, shards)).changes.isEmpty, true)
  const added = await update({ ...PROJECT, 'modules/p20/x': { text: 'x', modifiedNanos: 1e9 } }, shards)
  assert.deepEqual(
    [added.written, await mayHaveCrossShardHardLinks(added.changes, PACE)],
    [['modules/p20/', 'modules/p20/x=x'], false],
  )
  assert.equal(indexOf(added, 'modules/p20').length, 102)
  assert.equal(
    await mayHaveCrossShardHardLinks(
      (await update({ ...PROJECT, twin: { modifiedNanos: 777 } }, shards)).changes,
      PACE,
    ),
    true,
  )
})
