import assert from 'node:assert/strict'
import { test } from 'node:test'
import { faultsOf, loadTexts } from '../../../test/support/stack-files.ts'
import { loadStackText } from './load-stack.ts'

const times = (count: number, text: (index: number) => string, separator = ','): string =>
  Array.from({ length: count }, (_, index) => text(index)).join(separator)
const service = (keys: string): string => `services: {a: {image: b, ${keys}}}`
const LONG = 'x'.repeat(200_000)
const KEYS = times(5_000, at => `k${at}: 1`)

const TEXTS: readonly (readonly [what: string, text: string, message: RegExp])[] = [
  ['merge keys', `x-m: &m {${KEYS}}\nx-n: {<<: [${times(20_000, () => '*m')}]}`, /2:\d+: with its aliases, .* values/],
  ['aliases of a long text', `x-s: &s ${LONG}\nx-n: [${times(10_000, () => '*s')}]`, /aliases, .* 8 MiB/],
  ['aliases of a long key', `x-s: &s {? ${LONG} : 1}\nx-n: [${times(10_000, () => '*s')}]`, /aliases, .* 8 MiB/],
  ['aliases of lists', `x-0: &0 a\n${times(40, at => `x-${at + 1}: &${at + 1} [*${at}, *${at}]`, '\n')}`, /aliases/],
  ['nested aliases', `x-0: &0 a\n${times(200, at => `x-${at + 1}: &${at + 1} [*${at}]`, '\n')}`, /100 levels/],
  ['nested lists', '- '.repeat(150_000), /100 levels/],
  [
    'nested variables',
    service(`init: true, develop: {}, user: "${'${A:-'.repeat(50_000)}${'}'.repeat(50_000)}"`),
    /20 levels/,
  ],
  ['plain values', service(`command: [${times(400_000, () => 'a')}]`), /files, .* 50000 values/],
  ['words of commands', service(`command: ${'a '.repeat(400_000)}`), /commands/],
  ['port ranges', service(`ports: [${times(5_000, at => `"${at + 1}-65535"`)}]`), /port ranges/],
  ['long ports', service(`ports: [{target: 1, published: 1-9999, name: ${LONG}}]`), /port ranges, .* 8 MiB/],
  [
    'mounts of a volume',
    `volumes: {data: {name: ${LONG}}}\n${service(`volumes: [${times(999, at => `"data:/${at}"`)}]`)}`,
    /volumes/,
  ],
  ['documents', times(5_000, () => 'x-a: 1', '\n---\n'), /1000 files and YAML documents/],
  ['services', `services: {${times(1_001, at => `s${at}: {image: b}`)}}`, /1000 services/],
  ['errors below a long key', `services: {? ${LONG} : {${KEYS}}}`, /^5000 faults[^]{1,9000}$/],
]
for (const [what, text, message] of TEXTS)
  test(`a text with too many ${what} is refused`, async () => {
    await assert.rejects(loadStackText(text), { code: 'bad-stack-file', message })
  })

const doubling = Object.fromEntries(
  Array.from({ length: 40 }, (_, at) => [`${at}.yaml`, `include: [${at + 1}.yaml, ./${at + 1}.yaml]`]),
)
const many = (keys: string): string => `services: {${times(900, at => `s${at}: {image: b, ${keys}}`)}}`
const FILES: readonly (readonly [what: string, files: Readonly<Record<string, string>>, message: RegExp])[] = [
  ['includes', { 'stack.yaml': 'include: [0.yaml]', ...doubling, '40.yaml': service('') }, /1000 files/],
  [
    'extended services',
    { 'stack.yaml': many('extends: {file: b.yaml, service: a}'), 'b.yaml': service(`labels: {${KEYS}}`) },
    /extended services/,
  ],
  [
    'chains of extends',
    { 'stack.yaml': `services: {${times(500, at => `s${at}: {extends: s${at + 1}}`)}}` },
    /in a chain/,
  ],
  [
    'variables of .env',
    { 'stack.yaml': service(''), '.env': `V0=x\n${times(40, at => `V${at + 1}=$V${at}$V${at}`, '\n')}` },
    /variables/,
  ],
  ['uses of a variable', { 'stack.yaml': service(`user: ${'$V'.repeat(9_000)}`), '.env': `V=${LONG}` }, /variables/],
  ['environment files', { 'stack.yaml': many('env_file: env'), env: `V=${LONG}` }, /environment files/],
  ['label files', { 'stack.yaml': many('label_file: env'), env: `V=${LONG}` }, /label files/],
  ['configs', { 'stack.yaml': `configs: {${times(900, at => `c${at}: {file: data}`)}}`, data: LONG }, /configs/],
  ['bytes of a device', { 'stack.yaml': 'configs: {c: {file: /dev/zero}}' }, /larger than 8 MiB/],
]
for (const [what, files, message] of FILES)
  test(`files with too many ${what} are refused`, async () => {
    assert.match(await faultsOf(files), message)
  })

test('a large stack with anchors, a common file and a wide port range is within the limits', async () => {
  const common = `services: {${times(100, at => `s${at}: {image: b, labels: {${times(50, key => `k${key}: 1`)}}}`)}}`
  const text = [
    `x-env: &env {${times(100, at => `V${at}: 1`)}}`,
    'services:',
    '  media: {image: b, ports: ["10000-30000:10000-30000/udp"]}',
    times(300, at => `  s${at}: {extends: {file: common.yaml, service: s1}, environment: {<<: *env}}`, '\n'),
  ].join('\n')
  const { services } = await loadTexts({ 'stack.yaml': text, 'common.yaml': common })
  assert.deepEqual([Object.keys(services).length, services['media']?.ports?.length], [301, 20_001])
})
