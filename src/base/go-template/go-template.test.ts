import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { expandTemplate, templateContext } from '../../api/swarm/template.ts'
import { messageOf } from '../errors.ts'
import { bytesOfText, textOfBytes } from './byte-text.ts'
import { DOCKER_FUNCTIONS } from './docker-functions.ts'
import { TemplateBudget } from './errors-and-limits.ts'
import { GoTemplate } from './template.ts'
import { ANY, GoMap, textList, textMap, valueOfJson } from './value.ts'

const LABELS = { tier: 'front', 'com.example.x': 'y' }
const SERVICE = templateContext({
  service: { id: 'svc1', name: 'web', labels: LABELS },
  node: { id: 'n1', hostname: 'host1', os: 'linux', architecture: 'x86_64' },
  task: { id: 't1', name: 'web.3.t1', slot: '3' },
})
const DATA = new GoMap(
  [
    ['Name', 'web'],
    ['Empty', ''],
    ['N', 3n],
    ['Zero', 0n],
    ['F', 1.5],
    ['Big', 1e21],
    ['Yes', true],
    ['No', false],
    ['Nil', null],
    ['Labels', textMap(LABELS)],
    ['Args', textList(['a', 'b', 'c'])],
    ['None', textList([])],
    [
      'Ports',
      valueOfJson([
        { Port: 80, Type: 'tcp' },
        { Port: 53, Type: 'udp' },
      ]),
    ],
    ['Text', 'héllo <b> & "q" \'x\''],
  ],
  ANY,
)

test("templates render as in Go, and fail with Go's messages", () => {
  const rows = readFileSync('src/base/go-template/go-outputs.tsv', 'utf8')
    .split('\n')
    .filter(line => line !== '' && !line.startsWith('#'))
  assert.ok(rows.length > 400)
  for (const row of rows) {
    const [of, template = '', outcome, text = ''] = row.split('\t')
    const source = JSON.parse(template) as string
    const run = () =>
      of === 'service'
        ? expandTemplate(source, { ...SERVICE, labels: {}, budget: new TemplateBudget() })
        : new GoTemplate('', source, DOCKER_FUNCTIONS).run(DATA)
    assert.deepEqual(outcomeOf(run), { outcome, text: JSON.parse(text) as string }, source)
  }
})

function outcomeOf(run: () => string): { readonly outcome: string; readonly text: string } {
  try {
    return { outcome: 'ok', text: run() }
  } catch (error) {
    return { outcome: 'error', text: messageOf(error) }
  }
}

test('templates are stopped at their limits for time, output and depth', () => {
  const nested = (open: string, inner: string, close: string): string => open.repeat(90) + inner + close.repeat(90)
  const recursion = `{{define "x"}}${nested('{{if true}}', '{{template "x"}}', '{{end}}')}{{end}}{{template "x"}}`
  for (const template of [
    '{{range 1000000000000}}{{end}}',
    '{{range 10000}}{{range 10000}}{{range 10000}}x{{end}}{{end}}{{end}}',
    '{{range 10000}}{{printf "%1000000d" 1}}{{end}}',
    '{{$x := "ab"}}{{range 100}}{{$x = print $x $x}}{{end}}',
    '{{$x := printf "%01000000d" 1}}{{range 100000}}{{eq $x $x}}{{end}}',
    '{{define "x"}}{{template "x"}}{{end}}{{template "x"}}',
    `{{printf "${'%1000000[1]d'.repeat(4000)}" 1}}`,
    recursion,
    '{{1}}'.repeat(100_000),
  ])
    assert.throws(() => new GoTemplate('t', template).run(undefined), { code: 'template-too-costly' }, template)
  for (const template of [`{{${'('.repeat(5000)}`, '{{if true}}'.repeat(5000), '{{$x := 1}}'.repeat(5000)])
    assert.throws(() => new GoTemplate('t', template), { code: 'template-malformed' })
})

test('the parser reads a long text in linear time', () => {
  const long = 300_000
  const texts = [
    `{{-${' '.repeat(long)}x`,
    `{{1${' '.repeat(long)}-`,
    '{{- '.repeat(long),
    '{{/*'.repeat(long),
    `{{"${'\\\\'.repeat(long)}`,
    `a${' '.repeat(long)}{{- 1`,
  ]
  const startedMs = performance.now()
  for (const text of texts) assert.throws(() => expandTemplate(text, { ...SERVICE, budget: new TemplateBudget() }))
  new GoTemplate('t', '{{printf .}}').run('%['.repeat(long))
  // Quadratic time would take minutes.
  assert.ok(performance.now() - startedMs < 20_000)
})

test('invalid UTF-8 passes through a template unchanged', () => {
  const all = Uint8Array.from({ length: 1024 }, (_, at) => (at * 7 + (at >> 8)) & 0xff)
  const samples = [
    all,
    Uint8Array.of(0xef, 0xbb, 0xbf, 0x41),
    Uint8Array.of(0xed, 0xb2, 0x80),
    new TextEncoder().encode('é😀'),
  ]
  for (const bytes of samples) {
    const text = new GoTemplate('t', '{{.}}').run(textOfBytes(bytes))
    assert.deepEqual(bytesOfText(text), bytes)
    assert.equal(new GoTemplate('t', '{{len .}}').run(textOfBytes(bytes)), String(bytes.length))
  }
})
