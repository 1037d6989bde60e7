/** `shoal service create` and `update` ask a manager for what the stock CLI asks for; the table has what that sends. */
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import type { Service } from '../../../src/api/engine/swarm-json.ts'
import type { Input } from '../../../src/cli/command/command.ts'
import { parseInput } from '../../../src/cli/command/parse.ts'
import type { FlagSource } from '../../../src/cli/service/apply-service-flags.ts'
import { splitWords } from '../../../src/base/text/split-words.ts'
import { CREATE_FLAGS, UPDATE_FLAGS } from '../../../src/cli/service/service-flags.ts'
import { changedServiceSpec, newServiceSpec } from '../../../src/cli/service/service-spec.ts'
import { SERVICE } from './service-with-all.ts'

type Fields = Readonly<Record<string, unknown>>

const folder = mkdtempSync(join(tmpdir(), 'shoal-service-'))
after(() => rmSync(folder, { recursive: true }))
const variables = join(folder, 'variables')
writeFileSync(variables, 'A=1\n# c\n\n B=2\nHOME\nNOSUCH\nC="x y"\r\n')

const SOURCE: FlagSource = {
  environment: { HOME: '/root' },
  folder: '/here',
  lookup: async kind => ({ secret: 'sid', config: 'cid', network: 'net1' })[kind],
}

async function specOf(line: string): Promise<Fields> {
  const [verb, ...words] = splitWords(line.replace('ENVFILE', variables))
  if (verb === 'create') {
    const input = parseInput({ flags: CREATE_FLAGS, endsAtWord: true }, words) as Input<typeof CREATE_FLAGS>
    return fieldsOf(await newServiceSpec(input, SOURCE))
  }
  const input = parseInput({ flags: UPDATE_FLAGS }, words) as Input<typeof UPDATE_FLAGS>
  return fieldsOf(await changedServiceSpec(SERVICE as Service, input, SOURCE))
}

/** By path, without what means the same as nothing. Only in commands does the order count. */
function fieldsOf(value: unknown, path = ''): Fields {
  if (value === null || value === undefined || value === '' || value === 0 || value === false) return {}
  if (Array.isArray(value)) {
    const hasOrder = /(Args|Command|Test)$/.test(path)
    const texts = value.map(item => JSON.stringify(sorted(item)))
    return value.length === 0 ? {} : { [path]: hasOrder ? texts : texts.sort() }
  }
  if (typeof value !== 'object') return { [path]: value }
  return Object.assign(
    {},
    ...Object.entries(value).map(([name, item]) => fieldsOf(item, path === '' ? name : `${path}.${name}`)),
  ) as Fields
}

function sorted(item: unknown): unknown {
  if (typeof item !== 'object' || item === null || Array.isArray(item)) return item
  return Object.fromEntries(
    Object.entries(item)
      .map(([name, value]) => [name, sorted(value)] as const)
      .filter(([name, value]) => Object.keys(fieldsOf(value, name)).length > 0)
      .sort(([one], [other]) => (one < other ? -1 : 1)),
  )
}

function changes(before: Fields, now: Fields): Fields {
  const paths = [...new Set([...Object.keys(before), ...Object.keys(now)])]
  return Object.fromEntries(
    paths
      .filter(path => JSON.stringify(before[path]) !== JSON.stringify(now[path]))
      .map(path => [path, now[path] ?? null]),
  )
}

const [, ...rows] = readFileSync('test/contracts/command-line/service-bodies.tsv', 'utf8').trimEnd().split('\n')
for (const row of rows) {
  const [line = '', right = ''] = row.split('\t')
  test(`service ${line}: ${right === 'refused' ? 'is refused' : 'asks for the right service'}`, async () => {
    if (right === 'refused') return assert.rejects(specOf(line), { code: 'bad-usage' })
    const expected = Object.entries(JSON.parse(right) as Fields).map(([path, value]) => [
      path,
      Array.isArray(value) ? fieldsOf(value, path)[path] : value,
    ])
    const plain = await specOf(line.startsWith('create') ? 'create busybox' : 'update web')
    assert.deepEqual(changes(plain, await specOf(line)), Object.fromEntries(expected))
  })
}
