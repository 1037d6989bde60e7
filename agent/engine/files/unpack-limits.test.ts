/** Archives and chunks that the unpacking program must refuse without undefined behaviour. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { MONITOR_PATH } from '../../../test/support/monitor-path.ts'
import { paxHeader, rawTarOf, type RawMember } from '../../../test/support/raw-tar.ts'
import { layerArguments, type LayerKind } from './pack-arguments.ts'

const skip = process.getuid?.() === 0 ? false : 'needs root to set owners'
const LARGEST = String(2n ** 63n - 1n)
const FILE = { name: 'file', data: 'contents' }

function unpack(t: TestContext, program: string, kind: LayerKind, input: Buffer) {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-unpack-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const argv = [program, ...layerArguments(kind, folder, undefined, 0)]
  return { folder, ...spawnSync(MONITOR_PATH, argv, { input, encoding: 'utf8' }) }
}

const sparse = (size: string, map: string): RawMember =>
  paxHeader([
    ['GNU.sparse.size', size],
    ['GNU.sparse.map', map],
  ])

const REFUSED: readonly (readonly [what: string, reason: string, ...members: RawMember[]])[] = [
  [
    'a size that overflows with its padding',
    'invalid tar header',
    paxHeader([['size', LARGEST]]),
    { name: 'd', type: 'D' },
  ],
  ['segments whose lengths overflow', 'invalid sparse file', sparse('99', `1,3,9,${LARGEST}`), FILE],
  ['a sparse file of negative size', 'invalid sparse file', sparse(`-${LARGEST}`, '0,8'), FILE],
  [
    'a directory with a map that is longer than its contents',
    'invalid sparse file',
    paxHeader([['GNU.sparse.major', '1']]),
    { name: 'd', type: '5', data: '0\n' },
  ],
  [
    'a time before the smallest number',
    'a number in a header is too large',
    paxHeader([['mtime', `-9${LARGEST}.5`]]),
    FILE,
  ],
  [
    'a global header of digits that fills its buffer',
    'invalid tar header',
    { name: 'g', type: 'g', data: '0'.repeat(4096) },
    FILE,
  ],
]

for (const [what, reason, ...members] of REFUSED)
  test(`the unpacking program refuses ${what}`, t => {
    const { status, stderr } = unpack(t, '--unpack', 'layer-in-place', rawTarOf(members))
    assert.deepEqual({ status, stderr }, { status: 1, stderr: `malformed ${reason}\n` })
  })

test('the sum of the sizes of sparse files stops at the largest number', t => {
  const huge = [sparse(String(2n ** 60n), '0,8'), FILE]
  const { stdout } = unpack(t, '--unpack', 'layer-in-place', rawTarOf(Array.from({ length: 9 }, () => huge).flat()))
  assert.equal(stdout.trim().split(' ')[2], LARGEST)
})

test('a chunked upload is unpacked, unless a chunk is longer than it says', { skip }, t => {
  const tar = rawTarOf([FILE]).toString('latin1')
  const upload = (end: string) => {
    const body = `1;a=b\r\n${tar.charAt(0)}${end}${(tar.length - 1).toString(16)}\r\n${tar.slice(1)}\r\n0\r\n\r\n`
    return unpack(t, '--unpack-body', 'layer', Buffer.from(body, 'latin1'))
  }
  assert.equal(readFileSync(join(upload('\r\n').folder, 'file'), 'utf8'), 'contents')
  assert.equal(upload('xx').stderr, 'malformed invalid chunk\n')
})
