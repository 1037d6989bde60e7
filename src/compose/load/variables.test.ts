import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dotEnvText, rawEnvText } from './env-text.ts'
import { interpolate, interpolateLikeDocker } from './variables.ts'

const HOST: Readonly<Record<string, string>> = { A: 'x', EMPTY: '', B: 'b' }
const nested = (text: string): string => interpolate(text, { lookup: name => HOST[name] })
const stock = (text: string): string => interpolateLikeDocker(text, { lookup: name => HOST[name] })

test('variables expand as in a shell', () => {
  assert.equal(
    nested('$A ${A} ${NO:-d} ${EMPTY:-d} ${EMPTY-d} ${A:+y} ${NO:+y} ${EMPTY+y} $$A $NO.'),
    'x x d d  y  y $A .',
  )
  assert.equal(nested('${NO:-${NO2-${B}}} ${A:-${NO?never told}}'), 'b x')
  assert.equal(nested('$${A} $$$A'), '${A} $x')
  assert.equal(nested('${A:?}'), 'x')
})

test("a dollar without a name is left to the container's shell", () => {
  for (const text of ['a $ b', '5$', '$1 $@ $?', "$'\\n'", 'echo $(hostname)']) assert.equal(nested(text), text)
  assert.equal(nested('${NO:-$(id -u)} $A'), '$(id -u) x')
})

test('version 3 files expand variables as docker stack deploy does', () => {
  assert.equal(stock('$A ${A} ${NO:-d} ${EMPTY:-d} ${EMPTY-d}. $$A ${NO}.'), 'x x d d . $A .')
  assert.equal(stock('${NO:-${B:-c}}'), '${B:-c}')
  assert.equal(stock('${A:-${B:-c}}'), 'x}')
  assert.equal(stock('$A-b'), 'x')
  assert.equal(stock('$NO-b c'), 'b c')
  assert.equal(stock('${A?set-it}'), 'it')
  for (const text of ['${A:+b}', '${}', 'a $ b', '5$']) assert.throws(() => stock(text), /write \$\$/, text)
  assert.throws(() => stock('${NO:?set it}'), /NO is required but not set: set it/)
})

test('malformed and required but missing variables are errors', () => {
  assert.throws(() => nested('${NO:?set it}'), /the variable NO is required but not set: set it/)
  assert.throws(() => nested('${EMPTY:?}'), /EMPTY is required/)
  for (const text of ['${', '${}', '${a.b}', '${A'])
    assert.throws(() => nested(text), /write \$\$ for a dollar sign/, text)
})

test("environment files support Compose's syntax", () => {
  const faults: string[] = []
  const source = [
    '# first',
    'PLAIN=a b # comment',
    'HASH=a#b',
    "SINGLE='$A # \\n' # comment",
    'DOUBLE="x\\ty $PLAIN \\$A ${B}"',
    'export EXPORTED = 1',
    'YAML: 2',
    'LINES="one',
    '  two"',
    'EMPTY=',
    'BARE',
    'AFTER=$LINES!',
  ].join('\n')
  const lines = dotEnvText(
    source,
    (name, above) => above(name) ?? HOST[name],
    (line, message) => {
      faults.push(`${line} ${message}`)
    },
  )
  assert.deepEqual(faults, [])
  assert.deepEqual(Object.fromEntries(lines.map(({ name, value }) => [name, value])), {
    PLAIN: 'a b',
    HASH: 'a#b',
    SINGLE: '$A # \\n',
    DOUBLE: 'x\ty a b $A b',
    EXPORTED: '1',
    YAML: '2',
    LINES: 'one\n  two',
    EMPTY: '',
    BARE: undefined,
    AFTER: 'one\n  two!',
  })
  assert.equal(lines.at(-1)?.line, 12)
  const told: string[] = []
  dotEnvText(
    'A="1" 2\nB C=1\nD="1',
    () => undefined,
    (line, message) => {
      told.push(`${line} ${message}`)
    },
  )
  assert.deepEqual(
    told.map(fault => Number(fault.split(' ')[0])),
    [1, 2, 3],
  )
})

test('environment files of version 3 stacks are read literally', () => {
  const faults: number[] = []
  const lines = rawEnvText('\n # c\nA="1" # x\n B=2 \nC\nD E=1\n=1', line => {
    faults.push(line)
  })
  assert.deepEqual(
    lines.map(({ name, value }) => [name, value]),
    [
      ['A', '"1" # x'],
      ['B', '2 '],
      ['C', undefined],
    ],
  )
  assert.deepEqual(faults, [6, 7])
})
