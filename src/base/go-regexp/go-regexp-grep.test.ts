import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { RE2JS } from 're2js'
import { SeededRandom } from '../../platform/clock/seeded-random.ts'
import { toGrepPattern } from './go-regexp-grep.ts'

const folder = mkdtempSync(join(tmpdir(), 'shoal-grep-'))
after(() => rmSync(folder, { recursive: true }))

const CHARACTERS = [...'aabbABkKsS_09 -^]\\[.:\t\r\0éÉßſKΣσς€\ufffd😀']
const ATOMS = String.raw`a b B k s é É σ € 😀 . . \. \[ ] - \^ \\ { } : \d \D \w \W \s \S \x00 \x41 \x{e9} \101 \t \n
  \p{Greek} \PL [ab] [^a] [^é] [a-z] [Z-a] []a] [\^-] [[.] [[:upper:]] [^\x00-\x{10ffff}] [é-€] [^\s\d] \Qa.\E \Q^[\E
  ^ $ \A \z \b \B`.split(/\s+/)
const QUANTIFIERS = ['*', '+', '?', '*?', '{2}', '{0}', '{1,2}', '{0,}', '{2,}?']
const OPENINGS = ['(', '(?:', '(?i:', '(?-i:', '(?s:', '(?m:', '(?U:', '((?i)']

function grep(pattern: string, lines: readonly string[], ignoreCase = false): readonly string[] {
  const { source, ignoresCase } = toGrepPattern(pattern, ignoreCase)
  writeFileSync(join(folder, 'pattern'), `${source}\n`, 'latin1')
  const { status, stdout, stderr } = spawnSync('grep', [ignoresCase ? '-aEi' : '-aE', '-f', join(folder, 'pattern')], {
    input: lines.map(line => `${line}\n`).join(''),
    env: { ...process.env, LC_ALL: 'C' },
    encoding: 'utf8',
  })
  assert.ok(status === 0 || status === 1, `${pattern}: ${stderr}`)
  return stdout.split('\n').slice(0, -1)
}

test("grep finds the lines that Go's expression matches, for seeded expressions", () => {
  const random = new SeededRandom(40)
  const below = (count: number): number => Math.floor(random.next() * count)
  const pick = (from: readonly string[]): string => from[below(from.length)] ?? ''
  const some = (most: number, make: () => string): string[] => Array.from({ length: below(most + 1) }, make)
  const term = (depth: number): string =>
    (depth < 2 && below(5) === 0 ? `${pick(OPENINGS)}${choices(depth + 1)})` : pick(ATOMS)) +
    (below(4) === 0 ? pick(QUANTIFIERS) : '')
  const sequence = (depth: number): string => term(depth) + some(2, () => term(depth)).join('')
  const choices = (depth: number): string => (below(4) === 0 ? `${sequence(depth)}|` : '') + sequence(depth)
  const lines = Array.from({ length: 300 }, () => some(5, () => pick(CHARACTERS)).join(''))
  let telling = 0
  const rounds = Number(process.env['GREP_PATTERNS'] ?? 200)
  for (let round = 0; round < rounds; round++) {
    const pattern = choices(0)
    const ignoreCase = round % 3 === 0
    const expression = RE2JS.compile(ignoreCase ? `(?i)${pattern}` : pattern)
    const expected = lines.filter(line => expression.matcher(line).find())
    if (pattern.split('\\PL').length > 2) continue
    assert.deepEqual(grep(pattern, lines, ignoreCase), expected, `${pattern}, ignoring case: ${ignoreCase}`)
    if (expected.length > 0 && expected.length < lines.length) telling++
  }
  assert.ok(telling > rounds / 4, `${telling} expressions matched some lines and not others`)
})

test('expressions as people write them for logs work', () => {
  const lines = ['GET /a 503 from 10.0.0.17', 'Zeitüberschreitung', 'level=ERROR msg="a|b"', 'ok (200)']
  assert.deepEqual(grep(String.raw`(\d{1,3}\.){3}\d+$`, lines), [lines[0]])
  assert.deepEqual(grep('ZEITÜBER', lines, true), [lines[1]])
  assert.deepEqual(grep('(?i)level=(error|fatal)', lines), [lines[2]])
  assert.deepEqual(grep(String.raw`\Qok (200)`, lines), [lines[3]])
  assert.deepEqual(grep('(?P<status> 5\\d\\d )|a\\|b', lines), [lines[0], lines[2]])
})

test('an invalid or oversized expression is refused with its fault', () => {
  const refused = (pattern: string, message: RegExp): void =>
    assert.throws(() => toGrepPattern(pattern, false), { code: 'invalid-log-pattern', message })
  refused('ok (200', /missing closing \)/)
  refused('*.php', /missing argument to repetition operator/)
  refused('(?<=a)b', /invalid/)
  refused('a'.repeat(501), /more than 500 characters/)
  refused(String.raw`\pL{100}`, /too large/)
})
