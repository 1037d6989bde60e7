import assert from 'node:assert/strict'
import {
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { SeededRandom } from '../../../../platform/clock/seeded-random.ts'
import { mirrorFile } from './mirror-file.ts'

const MIB = 2 ** 20
const top = mkdtempSync(join(tmpdir(), 'mirror-'))
const path = (name: string): string => join(top, name)
const mirror = (name: string): Promise<boolean> =>
  mirrorFile(path('from'), path('into'), name, new AbortController().signal)
const skip = process.platform !== 'linux'
for (const folder of ['from/real', 'into/escape', 'host']) mkdirSync(path(folder), { recursive: true })
after(() => rmSync(top, { recursive: true }))

test('a mirrored file equals its source after it has changed, grown or shrunk', { skip }, async () => {
  const random = new SeededRandom(1)
  for (const size of [2 * MIB, 2 * MIB, 5 * MIB + 7, MIB + 1, 3 * MIB]) {
    const content = Buffer.alloc(size, 1)
    for (const at of [random.next() * size, random.next() * size, size - 1]) content[Math.floor(at)] = 2
    writeFileSync(path('from/table'), content)
    assert.equal(await mirror('./table'), true)
    assert(readFileSync(path('into/table')).equals(content))
  }
})

test(
  'a link that leads out of either tree is not followed, and special files are left to rsync',
  { skip },
  async () => {
    for (const name of ['host/private', 'from/real/file', 'from/linked', 'from/sparse'])
      writeFileSync(path(name), Buffer.alloc(MIB, 1))
    for (const name of ['from/escape', 'into/real']) symlinkSync(path('host'), path(name))
    linkSync(path('from/linked'), path('from/twin'))
    truncateSync(path('from/sparse'), 9 * MIB)
    for (const name of ['escape/private', 'real/file', 'linked', 'sparse', 'gone'])
      assert.deepEqual([await mirror(name), existsSync(path(`into/${name}`))], [false, false], name)
  },
)

/** Starts to mirror a new file, and returns once its target exists. */
async function startMirror(name: string, signal: AbortSignal): Promise<{ readonly ended: Promise<boolean> }> {
  writeFileSync(path(`from/${name}`), Buffer.alloc(128 * MIB, 1))
  const ended = mirrorFile(path('from'), path('into'), name, signal)
  while (!statSync(path(`into/${name}`), { throwIfNoEntry: false })?.size) await setImmediate()
  return { ended }
}

test('the copy of a new file ends though the file shrinks meanwhile', { skip, timeout: 20_000 }, async t => {
  const { ended } = await startMirror('shrinking', t.signal)
  truncateSync(path('from/shrinking'), MIB)
  // Frees a thread that waits for the missing bytes.
  t.after(() => truncateSync(path('from/shrinking'), 128 * MIB))
  assert.equal(await ended, true)
  await mirror('shrinking')
  assert(readFileSync(path('into/shrinking')).equals(Buffer.alloc(MIB, 1)))
})

test('the copy of a new file can be cancelled', { skip }, async () => {
  const cancel = new AbortController()
  const { ended } = await startMirror('cancelled', cancel.signal)
  cancel.abort()
  await assert.rejects(ended, { name: 'AbortError' })
})

test('zeros of a new file do not become holes', { skip }, async () => {
  writeFileSync(path('from/zeros'), Buffer.alloc(2 * MIB))
  assert.equal(await mirror('zeros'), true)
  assert(statSync(path('into/zeros')).blocks * 512 >= 2 * MIB)
})
