/** The sending side against the applying side, on real folders. Only HTTP and the freezer are left out. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { FolderWorld } from '../../../test/support/folder-world.ts'
import { messageOf } from '../../base/errors.ts'
import { randomInt } from '../../base/random.ts'
import { SeededRandom } from '../../platform/clock/seeded-random.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 12)
const STEPS = 40
const PATHS = ['a', 'b', 'c', 'd', 'd/a', 'd/b', 'd/e', 'd/e/a']

function git({ local }: FolderWorld, ...args: readonly string[]): void {
  execFileSync('git', args, { cwd: dirname(local), stdio: 'ignore' })
}

test('added, changed and deleted files arrive beside those of the container', async () => {
  using world = new FolderWorld()
  world.edit({ 'a.py': '1', 'old/b.py': '1', 'to-folder': '1' })
  await world.up()
  world.write({ 'cache/a.pyc': 'theirs' })
  world.edit({ 'a.py': '2', old: undefined, 'to-folder/c.py': '1' })
  fs.symlinkSync('a.py', join(world.local, 'link'))
  assert.equal(await world.up(), 'sent')
  assert.deepEqual(world.files(), { 'a.py': '2', 'cache/a.pyc': 'theirs', link: '-> a.py', 'to-folder/c.py': '1' })
  assert.equal(await world.up(), 'unchanged')
})

test('one conflict keeps the whole folder back, until both sides are the same there', async () => {
  using world = new FolderWorld()
  world.edit({ a: '1', b: '1' })
  await world.up()
  world.write({ a: 'theirs' })
  world.edit({ a: '2', b: '2' })
  assert.equal(await world.up(), 'conflict: a')
  assert.deepEqual(world.files(), { a: 'theirs', b: '1' })
  world.edit({ a: 'theirs' })
  assert.equal(await world.up(), 'sent')
  // The original of `a` is now the volume's.
  world.edit({ a: undefined })
  await world.up()
  assert.deepEqual(world.files(), { a: 'theirs', b: '2' })
})

test('a file that a container has consumed is not sent again', async () => {
  using world = new FolderWorld()
  world.edit({ 'scan.pdf': '1' })
  await world.up()
  world.write({ 'scan.pdf': undefined })
  assert.equal(await world.up(), 'unchanged')
})

test('git decides what another computer may delete', async () => {
  using world = new FolderWorld()
  git(world, 'init')
  world.edit({ '.gitignore': '*.pyc\n', 'x/tracked': '1', 'x/a.pyc': '1', untracked: '1', later: '1' })
  git(world, 'add', 'folder/x')
  await world.up()
  assert.deepEqual(world.files(), { later: '1', untracked: '1', 'x/tracked': '1' })
  world.edit({ '.gitignore': '*.pyc\nlater\n', later: '2', 'x/tracked': undefined, untracked: undefined })
  git(world, 'rm', '--cached', '-f', 'folder/x/tracked')
  await world.up({ origin: 'another computer' })
  assert.deepEqual(world.files(), { later: '1', untracked: '1' })
})

test('a folder that was emptied here deletes nothing', async () => {
  using world = new FolderWorld()
  world.edit({ upload: '1' })
  await world.up()
  world.edit({ upload: undefined })
  assert.equal(await world.up({ isForced: true }), 'held: upload')
  assert.deepEqual(world.files(), { upload: '1' })
})

test('a replaced file keeps its mode in the volume, and a mounted one its inode', async () => {
  using world = new FolderWorld(['a'])
  world.edit({ a: '1', b: '1' })
  await world.up()
  fs.chmodSync(join(world.data, 'b'), 0o640)
  const { ino } = fs.statSync(join(world.data, 'a'))
  world.edit({ a: '2', b: '2' })
  await world.up()
  assert.deepEqual(
    [fs.statSync(join(world.data, 'a')).ino, fs.statSync(join(world.data, 'b')).mode & 0o777],
    [ino, 0o640],
  )
  const { a: version } = (await world.sent()).Versions
  world.edit({ b: '3' })
  await world.up()
  assert.deepEqual([world.files(), (await world.sent()).Versions['a']], [{ a: '2', b: '3' }, version])
})

test('an empty volume follows the mode of its folder, and one with files does not', async () => {
  using world = new FolderWorld()
  const modeAfter = async (mode: number): Promise<number> => {
    fs.chmodSync(world.local, mode)
    await world.up()
    return fs.statSync(world.data).mode & 0o777
  }
  assert.equal(await modeAfter(0o770), 0o770)
  world.write({ a: 'theirs' })
  assert.equal(await modeAfter(0o700), 0o770)
})

test('a link that a container makes during the send is not followed', async () => {
  using world = new FolderWorld()
  world.edit({ 'd/a': '1' })
  await world.up()
  world.edit({ 'd/b': '1' })
  const meanwhile = (): void => {
    world.write({ d: undefined })
    fs.symlinkSync(world.outside, join(world.data, 'd'))
  }
  await assert.rejects(world.up({ meanwhile }), /has just changed d/)
  assert.equal(await world.up(), 'conflict: d')
  assert.deepEqual(fs.readdirSync(world.outside), [])
})

test('a file that is open for writing is not replaced', async () => {
  using world = new FolderWorld()
  world.edit({ log: '1', other: '1' })
  await world.up()
  await using _ = await fs.promises.open(join(world.data, 'log'), 'a')
  world.edit({ log: '2', other: '2' })
  await assert.rejects(world.up(), /has log open for writing/)
  assert.deepEqual(world.files(), { log: '1', other: '1' })
})

test('the node refuses paths outside the volume, and an update that another has overtaken', async () => {
  using world = new FolderWorld()
  const Sent = { Serial: 1, Files: [], Versions: {} }
  const After = { Content: 'folder', Mode: 0o755, Uid: 0, Gid: 0 }
  for (const Path of ['../x', '/x', 'a/../../x', '..'])
    await assert.rejects(
      world.put({ Sent, Changes: [{ Path, Before: { Content: '', Entries: 0 }, After }] }),
      /malformed/,
    )
  await world.put({ Sent, Changes: [] })
  await assert.rejects(world.put({ Sent, Changes: [] }), /another deployment/)
})

test('no sequence of edits, writes, deployments, rollbacks and moves loses a byte that a container wrote', async () => {
  let sends = 0
  for (let seed = 1; seed <= SEEDS; seed++)
    sends += await runHistory(seed).catch((cause: unknown) => assert.fail(`seed ${seed}: ${messageOf(cause)}`))
  assert.ok(sends > SEEDS, 'the histories send too little to show anything')
})

/** @returns the number of deployments that changed files */
async function runHistory(seed: number): Promise<number> {
  using world = new FolderWorld()
  const random = new SeededRandom(seed)
  const pick = <T>(choices: readonly T[]): T => choices[randomInt(random, choices.length)] as T
  /** What the containers have written and not removed themselves, by path. */
  const theirs = new Map<string, string>()
  const open = new Map<string, { readonly fd: number; readonly text: string }>()
  const revisions: Readonly<Record<string, string>>[] = []
  let [serial, sends] = [0, 0]
  const closeAll = (): void => {
    for (const { fd } of open.values()) fs.closeSync(fd)
    open.clear()
  }
  const appendToOpenFiles = (): void => {
    for (const [path, { fd, text }] of open) {
      fs.writeSync(fd, `+${++serial}`)
      theirs.set(path, `${text}+${serial}`)
    }
    closeAll()
  }
  const containerActs = (): void => {
    const [path, action] = [pick(PATHS), pick(['write', 'write', 'delete', 'link', 'open', 'open'])]
    const before = world.files()
    if (action === 'open') {
      for (const [name, text] of Object.entries(before))
        if (!text.startsWith('->') && !open.has(name))
          open.set(name, { fd: fs.openSync(join(world.data, name), 'a'), text })
    } else {
      closeAll()
      const text = { write: `theirs ${++serial}`, link: `-> ${world.outside}` }[action]
      world.write({ [path]: text })
      const after = world.files()
      for (const name of theirs.keys()) if (after[name] !== before[name]) theirs.delete(name)
      if (text !== undefined) theirs.set(path, text)
    }
  }
  const up = async (): Promise<void> => {
    const [local, sent] = [world.files(world.local), await world.sent()]
    let before = world.files()
    const meanwhile = (): void => {
      if (pick([true, false, false])) containerActs()
      before = world.files()
    }
    const options = {
      meanwhile,
      origin: pick([undefined, undefined, 'another computer']),
      crashAfter: pick([1, 9, 9, 9, 9]),
    }
    const outcome = await world.up(options).catch(messageOf)
    assert.match(outcome, /^(sent|unchanged|held|conflict|crash|a container has)/)
    if (/^(conflict|a container)/.test(outcome)) assert.deepEqual(world.files(), before, outcome)
    appendToOpenFiles()
    if (outcome !== 'sent') return
    sends++
    revisions.push(local)
    const now = world.files()
    for (const { Path, Content } of (await world.sent()).Files) {
      const isNew = !sent.Files.some(old => old.Path === Path && old.Content === Content)
      if (isNew && Path in local && !theirs.has(Path) && Path in now) assert.equal(now[Path], local[Path], Path)
    }
  }
  const steps = {
    edit: () => world.edit({ [pick(PATHS)]: pick([`mine ${++serial}`, `mine ${++serial}`, undefined]) }),
    containerActs,
    up,
    // A rollback of the stack leaves the volume alone. The files go back by deploying an earlier folder.
    rollBack: () => {
      const earlier = pick([{}, ...revisions])
      world.edit({ a: undefined, b: undefined, c: undefined, d: undefined })
      world.edit(earlier)
      return up()
    },
    moveToNewNode: () => {
      closeAll()
      return world.move({ keepsRecord: pick([true, true, false]) })
    },
  }
  try {
    for (let step = 0; step < STEPS; step++) {
      await steps[
        pick([
          'edit',
          'edit',
          'edit',
          'up',
          'up',
          'up',
          'containerActs',
          'containerActs',
          'rollBack',
          'moveToNewNode',
        ] as const)
      ]()
      const now = world.files()
      for (const [path, text] of theirs) assert.equal(now[path], text, `step ${step}: ${path}`)
      assert.deepEqual(fs.readdirSync(world.outside), [])
    }
  } finally {
    closeAll()
  }
  return sends
}
