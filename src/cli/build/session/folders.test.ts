import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import type { ClientFile, ClientFilePacket } from '../../../api/generated/buildkit/client.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import { streamOf } from '../../../base/rpc.ts'
import { loadExtendedAttributes } from '../../../platform/files/extended-attributes.ts'
import { GO_TYPE, PACKET, type FileCall } from './file-packets.ts'
import { offerFolder, type Selection } from './offered-folder.ts'
import { PathPatterns } from './path-patterns.ts'
import { receiveFolder } from './receive-folder.ts'
import { sendFolder } from './send-folder.ts'

const attributes = await loadExtendedAttributes()
const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString()

/** The folder "in" of a new one, in which a script has run. Beside it is "outside/secret". */
function folderOf(t: TestContext, script: string): string {
  const root = mkdtempSync(join(tmpdir(), 'shoal-folders-'))
  t.after(() => rmSync(root, { recursive: true }))
  execFileSync('sh', ['-ec', `mkdir in outside; echo kept >outside/secret; cd in; ${script}`], { cwd: root })
  return join(root, 'in')
}

function listed(folder: string, selection: Partial<Selection>): string {
  const files = offerFolder(folder, attributes)({ includes: [], excludes: [], follows: [], ...selection })
  return [...files]
    .flatMap(file => (file === undefined ? [] : [file.stat]))
    .map(({ path, linkName }) => `${text(path)}${linkName === undefined ? '' : `>${text(linkName)}`}`)
    .join(' ')
}

function callOf(packets: readonly Draft<ClientFilePacket>[], headers: Readonly<Record<string, string>> = {}): FileCall {
  return {
    requests: streamOf(...packets.map(packet => make('ClientFilePacket', packet))),
    header: name => (headers[name] === undefined ? [] : [headers[name]]),
    send: () => undefined,
    ready: async () => undefined,
  }
}

test('patterns match as those of .dockerignore', () => {
  for (const [pattern, matching, other] of [
    ['*.md', 'a.md', 'd/a.md'],
    ['**/*.md', 'd/e/a.md', 'd/amd'],
    ['**.md', 'd/a.md', 'd/a.mdx'],
    ['d/**', 'd/e/f', 'd'],
    ['a/**/b', 'a/b', 'a/xb'],
    ['f?', 'fé', 'f/'],
    ['[^a-c]x', 'dx', 'bx'],
    ['a\\*(b)+', 'a*(b)+', 'ax(b)+'],
    [' ./d/../e/ ', 'e', 'd'],
  ] as const) {
    const patterns = new PathPatterns([pattern])
    assert.deepEqual(
      [matching, other].map(path => patterns.match(path, undefined).isMatched),
      [true, false],
      pattern,
    )
  }
  for (const pattern of ['!', '[a', 'a\\', '[z-a]'])
    assert.throws(() => new PathPatterns([pattern]), { code: 'bad-context' }, pattern)
})

test('a folder is listed depth first, with the folders above what is selected', t => {
  const folder = folderOf(t, 'mkdir -p a/b c; touch a/b/keep a/b/x a/y a.txt c/z')
  assert.equal(listed(folder, {}), 'a a/b a/b/keep a/b/x a/y a.txt c c/z')
  assert.equal(listed(folder, { excludes: ['a', '!a/b/keep', 'c'] }), 'a a/b a/b/keep a.txt')
  assert.equal(listed(folder, { excludes: ['*', '!**/z'] }), 'c c/z')
  assert.equal(listed(folder, { includes: ['a/*/x', 'c', 'missing/file'], excludes: ['c/z'] }), 'a a/b a/b/x c')
})

test('followed paths bring the links on their way and the targets, but nothing from outside', t => {
  const folder = folderOf(
    t,
    'mkdir -p v1/lib other; touch v1/a.jar v1/b.txt other/o "[x]"; ln -s v1 current; ln -s /other/o v1/lib/l; ' +
      'ln -s ../outside up; ln -s "$PWD/../outside" abs; ln -s loop/x loop; ln -s "[x]" odd; ln -s . here',
  )
  const follow = (...follows: readonly string[]): string => listed(folder, { follows })
  assert.equal(follow('current/*.jar'), 'current>v1 v1 v1/a.jar')
  assert.equal(follow('v?/lib/l'), 'other other/o v1 v1/lib v1/lib/l>/other/o')
  assert.equal(follow('up/secret', '../outside/secret', 'loop'), 'loop>loop/x up>../outside')
  assert.match(follow('abs/secret'), /^abs>\S+$/)
  assert.equal(follow('odd'), '[x] odd>[x]')
  assert.equal(follow('here'), listed(folder, {}))
  assert.equal(listed(folder, { includes: ['up/secret', '../outside', 'up/*'] }), '')
})

test('a hard link names the first of its names that is listed', t => {
  const folder = folderOf(t, 'touch a; ln a b; ln a c')
  assert.equal(listed(folder, {}), 'a b>a c>a')
  assert.equal(listed(folder, { excludes: ['a'] }), 'b c>b')
})

test('the daemon gets no other folder, and no contents but those of listed files', async t => {
  const folders = new Map([['context', offerFolder(folderOf(t, 'ln -s ../outside/secret link'), attributes)]])
  await assert.rejects(sendFolder(callOf([], { 'dir-name': '..' }), folders), /no access allowed/)
  for (const id of [0, 1])
    await assert.rejects(
      sendFolder(callOf([{ type: PACKET.request, id }], { 'dir-name': 'context' }), folders),
      /invalid file id/,
    )
})

const entry = (path: string, type: number, link = ''): Draft<ClientFile> => ({
  path: Buffer.from(path),
  mode: type + 0o755,
  linkName: Buffer.from(link),
})

/** Each regular file has the text "new". */
async function receive(folder: string, ...stats: readonly Draft<ClientFile>[]): Promise<void> {
  const contents = stats.flatMap(({ mode, linkName }, id) =>
    mode === 0o755 && linkName?.length === 0
      ? [Buffer.from('new'), Buffer.of()].map(data => ({ type: PACKET.data, id, data }))
      : [],
  )
  const packets = [...stats.map(stat => ({ stat })), {}, ...contents, { type: PACKET.end }]
  await receiveFolder(callOf(packets), folder, { attributes, warn: () => undefined })
}

test('an output replaces links and files in its way instead of writing through them, and leaves others', async t => {
  const folder = folderOf(t, 'ln -s ../outside d; ln -s ../outside/secret f; ln ../outside/secret h; touch other')
  const files = ['d/secret', 'f', 'h']
  await receive(folder, entry('d', GO_TYPE.directory), ...files.map(path => entry(path, GO_TYPE.file)))
  for (const path of files) assert.equal(readFileSync(join(folder, path), 'utf8'), 'new')
  assert.ok(lstatSync(join(folder, 'other')).isFile())
  assert.equal(readFileSync(join(folder, '../outside/secret'), 'utf8'), 'kept\n')
})

test('an output whose entries lead out of its folder is refused', async t => {
  const folder = folderOf(t, 'ln -s ../outside old')
  const { file, directory, link } = GO_TYPE
  for (const stats of [
    [entry('../outside/secret', file)],
    [entry(join(folder, '../outside/secret'), file)],
    [entry('old/secret', file)],
    [entry('l', link, '../outside'), entry('l/secret', file)],
    [entry('d', directory), entry('d/secret', file), entry('d', link, '../outside')],
    [entry('h', file, '../outside/secret')],
    [entry('h', file, 'old/secret')],
  ])
    await assert.rejects(receive(folder, ...stats), { code: 'build-files-failed' })
  assert.deepEqual(readdirSync(join(folder, '../outside')), ['secret'])
  assert.equal(readFileSync(join(folder, '../outside/secret'), 'utf8'), 'kept\n')
  assert.equal(lstatSync(join(folder, '../outside/secret')).nlink, 1)
})
