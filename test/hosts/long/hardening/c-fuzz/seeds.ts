/** First inputs of the fuzz targets: small, and one for each way through a parser. */
import { paxHeader, rawTarOf, type RawMember } from '../../../../support/raw-tar.ts'

/** With room for the largest number, since mutations keep the length of a record. */
const wide = (value: number): string => String(value).padStart(20, '0')
const octal = (...values: readonly number[]): string => values.map(n => `${n.toString(8).padStart(11, '0')}\0`).join('')
const FILE = { name: 'd/file', data: 'contents' }

function sparse(...records: readonly (readonly [string, string])[]): RawMember {
  return paxHeader(records.map(([key, value]) => [`GNU.sparse.${key}`, value]))
}

const ARCHIVES: readonly (readonly RawMember[])[] = [
  [{ name: './', type: '5' }, { name: 'd/', type: '5' }, FILE, { name: 'hard', type: '1', link: 'd/file' }],
  [
    { name: 'l', type: '2', link: '/d/../d' },
    FILE,
    { name: 'l/e/../x', data: 'x' },
    { name: 'l/fifo', type: '6' },
    { name: 'null', type: '3', fields: { 329: '0000001\x000000003\0' } },
  ],
  [{ name: 'loop', type: '2', link: 'loop' }, { name: 'loop/x' }],
  [FILE, { name: 'd/e/f', data: 'deep' }, FILE, { name: 'd', data: 'again' }],
  [{ name: 'd/.wh.gone' }, { name: 'd/.wh..wh..opq' }, { name: '.wh..wh.plnk/1', data: 'old' }],
  [{ name: 'volume/', type: '5' }, { name: 'volume/a', data: 'a' }, { name: 'etc/hosts' }, { name: 'read-only/a' }],
  [
    { name: 'L', type: 'L', data: `${'long/'.repeat(30)}name\0` },
    { name: 'K', type: 'K', data: 'target\0' },
    { name: 'l', type: '2' },
  ],
  [
    { name: 'label', type: 'V' },
    { name: 'd', type: 'D', data: 'Ya\0' },
    { name: 'name', fields: { 345: 'prefix' } },
  ],
  [
    paxHeader([
      ['path', 'a/b'],
      ['linkpath', 'c'],
      ['uid', wide(1)],
      ['gid', wide(2)],
      ['size', wide(8)],
      ['mtime', `${wide(3)}.25`],
      ['SCHILY.xattr.user.a', 'b'],
    ]),
    FILE,
  ],
  [paxHeader([['mtime', `-${wide(3)}.5`]], 'g'), FILE, paxHeader([['size', wide(0)]]), { name: 'd', type: 'D' }],
  [
    sparse(['size', wide(99)], ['offset', wide(1)], ['numbytes', wide(3)], ['offset', wide(9)], ['numbytes', wide(5)]),
    FILE,
  ],
  [sparse(['size', wide(99)], ['name', 'holes'], ['map', [1, 3, 9, 5].map(wide).join()]), FILE],
  [
    sparse(['major', '1'], ['realsize', wide(99)]),
    { name: 'holes', data: `${`${[2, 1, 3, 9, 5].map(wide).join('\n')}\n`.padEnd(512, '\0')}contents` },
  ],
  [{ ...FILE, type: 'S', fields: { 386: octal(1, 3, 9, 5), 483: octal(99) } }],
  [{ name: 'holes', type: 'S', data: octal(9, 0), sizeField: Buffer.from(octal(0)), fields: { 482: `1${octal(99)}` } }],
]

export const tarSeeds = (): readonly Buffer[] => ARCHIVES.map(rawTarOf)

export const chunkSeeds = (): readonly Buffer[] =>
  ['5\r\nhello\r\n0\r\n\r\n', '00A;name=value\r\n0123456789\r\n1\r\nx\r\n0\r\nTrailer: a\r\n\r\n'].map(text =>
    Buffer.from(text),
  )

export const logSeeds = (): readonly Buffer[] => [
  Buffer.from('one\r\n"two" \\ <b>&\t\0\nü € \u2028 \u2029 𝄞'),
  Buffer.from('c080e08080eda080f08080f4908080ff0a', 'hex'),
  Buffer.from(`${'x'.repeat(16_383)}€ and more\n`),
]
