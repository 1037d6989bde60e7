import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BYTES_MAX } from './budget.ts'
import { dotEnvText, rawEnvText } from './env-text.ts'
import { interpolate, interpolateLikeDocker } from './variables.ts'

const HOST: Readonly<Record<string, string>> = { A: 'x', EMPTY: '', B: 'b' }
const nested = (text: string): string => interpolate(text, { lookup: name => HOST[name] })
const stock = (text: string): string => interpolateLikeDocker(text, { lookup: name => HOST[name] })

function readEnv(text: string) {
  const [faults, warnings] = [[] as string[], [] as string[]]
  const lines = dotEnvText(text, {
    lookup: (name, above) => above(name) ?? HOST[name],
    report: (line, message) => void faults.push(`${line} ${message}`),
    warn: (line, message) => void warnings.push(`${line} ${message}`),
  })
  return { lines, faults, warnings }
}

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
  const { lines, faults, warnings } = readEnv(source)
  assert.deepEqual([faults, warnings], [[], []])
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
  assert.deepEqual(readEnv('A="1"!\nB C=1\nE F\nD="1').faults, [
    '1 something follows the closing quote',
    '2 this is no line of the form NAME=value',
    '3 this is no line of the form NAME=value',
    '4 the quote behind D is not closed',
  ])
})

test('a likely mistake in an environment file is read as Compose reads it, with a warning for its line', () => {
  for (const [line, value, warning] of [
    ['V=#363636', '#363636', /^2 the "#" in the value of V begins no comment.*in quotes/],
    ['V=#alerts # where errors go', '#alerts', /^2 the "#"/],
    ['V= # fill this in', '# fill this in', /^2 the "#".*line of its own/],
    ['V=a\t# note', 'a\t# note', /^2 the "#"/],
    [String.raw`V="it\'s"`, String.raw`it\'s`, /^2 .*keeps the backslash.*remove it/],
    [String.raw`V="a\012"`, String.raw`a\12`, /^2 .*without three octal digits/],
    ['V="pass"word', 'pass', /^2 something follows the closing quote/],
  ] as const) {
    const { lines, faults, warnings } = readEnv(`# first\n${line}\n`)
    assert.deepEqual([lines[0]?.value, faults], [value, []], line)
    assert.match(warnings.join(), warning)
  }
  assert.deepEqual(readEnv('A="#363636"\nB="" # fill this in\nC # of the shell\nD').warnings, [])
})

test('an environment file of the largest size is read, whatever it consists of', () => {
  const times = (text: string): string => text.repeat(BYTES_MAX / text.length)
  for (const first of [times(' '), times('#\n'), `A=${times('a ')}`, `A="${times('a')}"`, `A='${times("\\'")}'`])
    assert.equal(readEnv(`${first}\nB=1`).lines.at(-1)?.value, '1')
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
