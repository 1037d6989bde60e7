import assert from 'node:assert/strict'
import { test } from 'node:test'
import { plainScalar, scalarText } from './plain-scalar.ts'
import { readYaml } from './read-yaml.ts'
import type { Tree } from './tree.ts'

const read = (text: string): { readonly trees: readonly Tree[]; readonly faults: readonly string[] } => {
  const faults: string[] = []
  const trees = readYaml('a.yaml', text, (place, message) => {
    faults.push(`${place.line}:${place.column} ${message}`)
  })
  return { trees, faults }
}
const plain = (tree: Tree | undefined): unknown => {
  if (tree?.kind === 'map') return Object.fromEntries(tree.entries.map(entry => [entry.key, plain(entry.value)]))
  return tree?.kind === 'list' ? tree.items.map(plain) : tree?.value
}

test('unquoted YAML scalars have the types that Docker gives them', () => {
  const texts = {
    '0440': '288',
    '0o440': '288',
    '007': '7',
    '0899': '899',
    '1_000': '1000',
    '0xFF': '255',
    '0b11': '3',
    '+5': '5',
    '1e3': '1000',
    '1.10': '1.1',
    '100000000000000000000000': '1e+23',
    '0.00001': '1e-05',
    '123456789012345678': '123456789012345678',
    '18446744073709551615': '18446744073709551615',
    '12:30:45': '12:30:45',
    yes: 'yes',
    on: 'on',
    True: 'true',
    '~': '',
    '1.2.3': '1.2.3',
    '1000:1000': '1000:1000',
  }
  for (const [source, text] of Object.entries(texts)) assert.equal(scalarText(plainScalar(source)), text, source)
})

test('anchors and merge keys are resolved, and explicit keys override merged ones', () => {
  const { trees, faults } = read('a: &a {x: 1, y: 1}\nb: &b {y: 2, z: 2}\nc: {<<: [*a, *b], x: 3}\nd:\n  <<: *a\n')
  assert.deepEqual(faults, [])
  assert.deepEqual(plain(trees[0]), {
    a: { x: 1, y: 1 },
    b: { y: 2, z: 2 },
    c: { x: 3, y: 1, z: 2 },
    d: { x: 1, y: 1 },
  })
})

test('an anchor may be used a thousand times, but no file may expand to a million values', () => {
  const uses = Array.from({ length: 1_000 }, (_, index) => `k${index}: *a`)
  assert.deepEqual(read(`a: &a {x: 1}\n${uses.join('\n')}\n`).faults, [])
  const bomb = Array.from({ length: 12 }, (_, index) => {
    const alias = index === 0 ? 'x' : `*a${index - 1}`
    return `a${index}: &a${index} [${Array.from({ length: 10 }, () => alias).join(', ')}]`
  })
  assert.throws(() => read(bomb.join('\n')), /more than 200000 values/)
})

test('YAML errors have their line, and name look-alike characters', () => {
  const faults = (text: string): string => read(text).faults.join('\n')
  assert.match(faults('a: 1\nb: 2\na: 3\n'), /^3:1 the key "a" stands in line 1 already/)
  assert.match(faults('a:\n\tb: 1\n'), /^2:1 .*YAML indents by spaces, not tabs/)
  assert.match(faults('a:\n  b:\u00a01\n  c: 2\n'), /non-breaking/)
  assert.match(faults('a: 1\nb:\u00a02\nc: 3\n'), /^2:1 .*non-breaking/)
  assert.match(faults('```yaml\na: 1\n```\n'), /^1:1 .*Markdown/)
  assert.match(faults('a: b: c\n'), /^1:\d+ .*needs quotes/)
  assert.match(faults('a:\n  b: 1\n c: 2\n'), /^3:\d+ .*same column/)
  assert.match(faults('80: a\n'), /^1:1 the key 80 is no text; put it in quotes/)
  assert.match(faults('a: *b\n'), /^1:4 \*b stands for &b/)
  assert.match(faults('a: {<<: 1}\n'), /<< takes a mapping/)
  assert.throws(() => faults(`a: ${'['.repeat(20_000)}`), /a\.yaml:1:1: .* nested more than 100 levels/)
})

test('inside brackets and quotes, YAML lines may have any indentation', () => {
  const { trees, faults } = read('a:\n  b: [\n  x, {\ny: 1\n}\n]\n  c: "d\n e"\n  f: &f 1\ng: [\n*f,\n  *g]\n')
  assert.deepEqual(faults, ['12:3 *g stands for &g, which does not stand before it'])
  assert.deepEqual(plain(trees[0]), { a: { b: ['x', { y: 1 }], c: 'd e', f: 1 }, g: [1, null] })
  assert.match(read('a: "b\nc: 1\n').faults.join(), /^1:4 this is no YAML: the quote that begins here is not closed/)
  assert.match(read('a: [1,\nb: 1\nc: 1\n').faults.join(), /^[12]:\d+ this is no YAML/)
})

test('YAML documents and tags are preserved', () => {
  const { trees } = read('---\na: !reset null\n---\nb: !override [1]\nc: !!str 12\n')
  assert.equal(trees.length, 2)
  const [first, second] = trees
  assert.equal(first?.kind === 'map' ? first.entries[0]?.value.tag : '', 'reset')
  assert.deepEqual(plain(second), { b: [1], c: '12' })
  assert.deepEqual(read('# nothing\n').faults, ['1:1 the file is empty'])
})
