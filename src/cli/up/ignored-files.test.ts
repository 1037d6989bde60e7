/** Build output and local data, both of which git ignores, on real folders. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { FolderWorld } from '../../../test/support/folder-world.ts'
import { TREE_BYTES_MAX } from '../../compose/project/local-tree.ts'

type Files = Readonly<Record<string, string>>

/** A checkout whose folder has filled its volume. All that `ignore` does not match is tracked. */
async function deployed(name: string, ignore: string, files: Files, { recordsIgnored = true } = {}) {
  const world = new FolderWorld([], name)
  world.edit(files)
  writeFileSync(join(world.local, '../.gitignore'), ignore)
  execFileSync('sh', ['-c', 'git init -q && git add -A'], { cwd: dirname(world.local), stdio: 'ignore' })
  await world.fill({ recordsIgnored })
  return world
}

const BUILD = { 'index.html': 'one', 'assets/app.1.js': '1' }
const NEXT_BUILD = { 'index.html': 'two', 'assets/app.2.js': '2' }
const REBUILD = { ...NEXT_BUILD, 'assets/app.1.js': undefined }

test('a new build replaces the old one from any computer, also in a volume that 0.5.0 has filled', async () => {
  for (const ignore of ['dist', 'dist/assets', 'dist/*\n!dist/.gitkeep', '*.js'])
    for (const origin of [undefined, 'a fresh runner'])
      for (const recordsIgnored of [true, false]) {
        const story = JSON.stringify({ ignore, origin, recordsIgnored })
        using world = await deployed('dist', ignore, { ...BUILD, '.gitkeep': '' }, { recordsIgnored })
        assert.equal(await world.up({ origin }), 'unchanged', story)
        world.edit(REBUILD)
        assert.equal(await world.up({ origin }), 'sent', story)
        assert.deepEqual([world.files(), world.foreign], [{ ...NEXT_BUILD, '.gitkeep': '' }, []], story)
        assert.equal(await world.up({ origin }), 'unchanged', story)
      }
})

test('a page that is only added or removed arrives, also beside a mount point', async () => {
  using world = await deployed('dist', 'dist', BUILD)
  mkdirSync(join(world.data, 'mounted'))
  world.edit({ 'new.html': '1' })
  assert.equal(await world.up(), 'sent')
  world.edit({ 'new.html': undefined })
  assert.equal(await world.up(), 'sent')
  assert.deepEqual(world.files(), BUILD)
})

test('a new build arrives beside the files that an entrypoint has written, but replaces none', async () => {
  using world = await deployed('site', 'site', { ...BUILD, 'config.js': '1', 'search.db': '1' })
  const theirs = { 'config.js': 'theirs', 'env.js': 'theirs' }
  world.write(theirs)
  world.edit({ ...REBUILD, 'search.db': '2' })
  assert.equal(await world.up(), 'sent')
  world.edit({ 'config.js': '2' })
  assert.equal(await world.up(), 'held: .')
  assert.deepEqual(world.files(), { ...NEXT_BUILD, ...theirs, 'search.db': '2' })
})

test('a folder of hashed names is a new build by itself', async () => {
  using world = await deployed('public', 'gen', { 'index.php': '1', 'gen/a1.js': '1' })
  world.edit({ 'gen/a1.js': undefined, 'gen/a2.js': '2' })
  assert.equal(await world.up({ origin: 'a fresh runner' }), 'sent')
  assert.deepEqual(world.files(), { 'index.php': '1', 'gen/a2.js': '2' })
})

test('a single bundle arrives with its page, from any computer', async () => {
  for (const recordsIgnored of [true, false]) {
    using world = await deployed('web', 'bundle.js', { 'index.html': '1', 'bundle.js': '1' }, { recordsIgnored })
    world.edit({ 'index.html': '2', 'bundle.js': '2' })
    assert.equal(await world.up({ origin: 'a fresh runner' }), 'sent')
    assert.deepEqual(world.files(), { 'index.html': '2', 'bundle.js': '2' })
  }
})

test("a container's file stays its own after it was copied out", async () => {
  for (const first of [{}, BUILD]) {
    using world = await deployed('dist', 'dist', first)
    world.write({ 'report.pdf': 'theirs' })
    world.edit({ 'report.pdf': 'theirs' })
    await world.up()
    world.edit({ 'report.pdf': 'edited' })
    assert.equal(await world.up(), 'held: .')
    world.edit({ 'report.pdf': undefined, 'index.html': 'two' })
    await world.up({ origin: 'a colleague' })
    assert.equal(world.files()['report.pdf'], 'theirs')
  }
})

test('documents are no build, and --send from elsewhere asks before it deletes them', async () => {
  for (const name of ['docs', 'output']) {
    using world = await deployed(name, name, { 'contract.pdf': '1', 'saved.html': '1' })
    world.edit({ 'contract.pdf': undefined, 'saved.html': undefined, 'test.html': '1' })
    assert.equal(await world.up({ origin: 'a colleague' }), 'held: .')
    assert.equal(await world.up({ origin: 'a colleague', isForced: true }), 'sent')
    assert.deepEqual([world.files(), world.foreign], [{ 'test.html': '1' }, ['contract.pdf', 'saved.html']])
    assert.equal(await world.up({ origin: 'a colleague' }), 'unchanged')
  }
})

test('an ignored setting or program is replaced only from the folder that sent it', async () => {
  for (const path of ['.env', 'local.js', 'conf/config.js', 'bin/server']) {
    using world = await deployed('app', `app/${path}`, { code: '1', [path]: 'production' })
    world.edit({ code: '2', [path]: 'changed' })
    assert.match(await world.up({ origin: 'a colleague' }), /^held/, path)
    assert.deepEqual(world.files(), { code: '2', [path]: 'production' })
    assert.equal(await world.up(), 'sent', path)
    assert.equal(world.files()[path], 'changed')
  }
})

test("no computer's own pictures delete those that were sent, also beside changed code", async () => {
  const pictures = { 'avatars/1.jpg': '1', 'avatars/2.jpg': '2' }
  for (const own of ['avatars/1.jpg', 'avatars/me.png', 'avatars/index.html'])
    for (const origin of [undefined, 'a colleague'])
      for (const recordsIgnored of [true, false]) {
        using world = await deployed('public', 'avatars', { 'index.php': '1', ...pictures }, { recordsIgnored })
        world.edit({ avatars: undefined, [own]: 'test', 'index.php': '2' })
        const story = JSON.stringify({ own, origin, recordsIgnored })
        assert.equal(await world.up({ origin }), 'held: avatars', story)
        assert.deepEqual(world.files(), { 'index.php': '2', ...pictures }, story)
      }
})

test('local data stays here, and is named', async () => {
  const stories: readonly (readonly [name: string, first: Files, theirs: Files, mine: Files])[] = [
    ['uploads', { a: '1' }, {}, { b: 'test' }],
    ['files', { a: '1' }, { b: 'theirs' }, { c: 'test' }],
    ['files', {}, {}, { a: 'test' }],
    ['store', { users: '1', orders: '1' }, { orders: 'theirs' }, { users: 'test' }],
    ['store', { app: '1' }, { 'app-wal': 'theirs' }, { app: 'test' }],
    ['store', { 'app.sqlite': '1' }, {}, { 'app.sqlite': 'test' }],
    ['html', { 'a.js': '1', 'wp-content/uploads/a': '1' }, { 'wp-content/uploads/b': 'theirs' }, { 'a.js': 'test' }],
    ['pg', {}, { control: 'theirs' }, { control: 'test', 'base/1': 'test' }],
  ]
  for (const [name, first, theirs, mine] of stories)
    for (const recordsIgnored of [true, false]) {
      const story = JSON.stringify({ name, theirs, mine, recordsIgnored })
      using world = await deployed(name, name, first, { recordsIgnored })
      world.write(theirs)
      world.edit(mine)
      assert.equal(await world.up(), 'held: .', story)
      assert.deepEqual(world.files(), { ...first, ...theirs }, story)
    }
})

test('data that has changed only in the volume is no change', async () => {
  using world = await deployed('data', 'data', { a: '1', b: '1' })
  world.write({ a: 'theirs', b: undefined, c: 'theirs' })
  assert.equal(await world.up(), 'unchanged')
})

test('unrelated files, or none, do not delete those that were sent', async () => {
  using world = await deployed('files', 'files', { a: '1' })
  world.edit({ a: undefined })
  assert.equal(await world.up(), 'held: a')
  world.edit({ b: 'test' })
  assert.equal(await world.up({ origin: 'a laptop' }), 'held: .')
  assert.deepEqual(world.files(), { a: '1' })
})

test('a checkout without the ignored files deletes none of them', async () => {
  const ignored = { 'site.key': '1', 'build/app.js': '1' }
  using world = await deployed('site', '*.key\nbuild', { page: '1', ...ignored })
  world.edit({ page: '2', 'site.key': undefined, build: undefined })
  assert.equal(await world.up({ origin: 'a colleague' }), 'sent')
  assert.equal(await world.up(), 'held: build,site.key')
  assert.deepEqual(world.files(), { page: '2', ...ignored })
})

test('ignored files that containers write, or that are too large, do not stop the others', async () => {
  using world = await deployed('dags', '*.pyc\nmodel', { 'a.py': '1', 'a.pyc': '1' })
  world.write({ 'a.pyc': 'theirs' })
  world.edit({ 'a.py': '2', 'a.pyc': '2', model: '' })
  truncateSync(join(world.local, 'model'), TREE_BYTES_MAX + 1)
  assert.equal(await world.up(), 'held: model,a.pyc')
  assert.deepEqual(world.files(), { 'a.py': '2', 'a.pyc': 'theirs' })
})

test('--send sends what looks like data, but replaces nothing that a container wrote', async () => {
  using world = await deployed('data', 'data', { a: '1' })
  world.write({ b: 'theirs' })
  world.edit({ a: '2' })
  assert.equal(await world.up({ isForced: true }), 'sent')
  world.edit({ b: 'test' })
  assert.equal(await world.up({ isForced: true }), 'conflict: b')
  assert.deepEqual(world.files(), { a: '2', b: 'theirs' })
})
