import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import protobuf from 'protobufjs'
import { hasCode } from '../../base/errors.ts'
import { SeededRandom } from '../../platform/clock/seeded-random.ts'
import { garbageCollector } from '../../platform/processes/buffer-collector.ts'
import { decode, decodeStored, encode, make } from './codec.ts'
import type { MessageName } from '../generated/message-types.ts'
import { SCHEMA } from '../generated/schema.ts'
import { rounds } from '../../../test/support/rounds.ts'

type Plain = Record<string, unknown>

const ROOT = protobuf.Root.fromJSON(SCHEMA)
const TYPES: readonly protobuf.Type[] =
  ROOT.lookup('shoal.v1') instanceof protobuf.Namespace
    ? (ROOT.lookup('shoal.v1') as protobuf.Namespace).nestedArray.filter(
        (each): each is protobuf.Type => each instanceof protobuf.Type,
      )
    : []
const ROUNDS = rounds(8)
const DAMAGED_ROUNDS = rounds(20)
const TEXTS = [
  '',
  'a',
  'key',
  'ä',
  '😀 smile',
  '\ufffd',
  '\ufeffmark',
  '\0',
  'x'.repeat(63),
  'x'.repeat(64),
  'x'.repeat(65),
  `${'x'.repeat(70)}é`,
  '__proto__',
  'constructor',
  '1',
  'v'.repeat(300),
]
const NUMBERS = [
  0,
  1,
  127,
  128,
  16_383,
  16_384,
  2 ** 21,
  2 ** 28 - 1,
  2 ** 28,
  2 ** 31,
  2 ** 32 - 1,
  2 ** 32,
  2 ** 35 + 5,
  1_795_000_000_123,
  2 ** 49 - 1,
  2 ** 49,
  Number.MAX_SAFE_INTEGER,
]

test('fields from a newer build survive in stored objects', () => {
  const newer = protobuf.Root.fromJSON(SCHEMA)
  for (const name of ['Service', 'ServiceSpec'])
    newer.lookupType(`shoal.v1.${name}`).add(new protobuf.Field('newer', 900, 'string'))
  const service = { id: 's', newer: 'of the service', spec: { newer: 'of its spec' } }
  const written = newer
    .lookupType('shoal.v1.Proposal')
    .encode({ actions: [{ object: { service } }] })
    .finish()
  const reread = (decoded: ReturnType<typeof decode<'Proposal'>>): Plain => {
    const stored = { ...decoded.actions[0]?.object?.service, meta: make('Meta', { version: 7 }) }
    const bytes = encode('StoreObject', { service: make('Service', stored) })
    return newer.lookupType('shoal.v1.StoreObject').decode(bytes).toJSON()
  }
  const meta = { version: '7' }
  assert.deepEqual(reread(decodeStored('Proposal', written)), { service: { ...service, meta } })
  assert.deepEqual(reread(decode('Proposal', written)), { service: { id: 's', spec: {}, meta } })
})

test('the codec writes and reads all message types as protobufjs does', () => {
  assert.ok(TYPES.length > 100)
  for (const type of TYPES) {
    for (let seed = 0; seed < ROUNDS; seed++) {
      const name = type.name as MessageName
      const draft = randomDraft(type, new SeededRandom(seed))
      const expected = type.encode(type.fromObject(draft)).finish()
      const bytes = encode(name, draft as never)
      const about = `${name}, seed ${seed}`
      assert.deepEqual(Buffer.from(bytes), Buffer.from(expected), about)
      assertSame(decode(name, new Uint8Array(bytes)), domainOf(type, type.decode(bytes)), about)
      assertSame(make(name, draft as never), domainOf(type, type.fromObject(draft)), about)
      assertSame(make(name, draft as never), decode(name, bytes), about)
    }
  }
})

test('the codec refuses damaged bytes as malformed, or reads them as protobufjs does', () => {
  for (const type of TYPES) {
    const name = type.name as MessageName
    for (let seed = 0; seed < DAMAGED_ROUNDS; seed++) {
      const random = new SeededRandom(seed)
      const bytes = damaged(encode(name, randomDraft(type, random) as never), random)
      const expected = attempt(() => domainOf(type, type.decode(bytes)))
      const found = attempt(() => decode(name, bytes))
      const about = `${name}, seed ${seed}: ${Buffer.from(bytes).toString('hex')}`
      if ('value' in expected && 'value' in found) assertSame(found.value, expected.value, about)
      else {
        assert.ok('error' in found && 'error' in expected, about)
        assert.ok(hasCode(found.error, 'malformed-message'), about)
      }
    }
  }
})

test('the codec accepts strings and bytes of any content and length', () => {
  for (const length of [0, 1, 16 * 1024, 300 * 1024, 1, 3 * 1024 * 1024, 100]) {
    const spec = { annotations: { name: 'ü'.repeat(length), labels: {} }, data: new Uint8Array(length).fill(7) }
    assert.deepEqual(decode('ConfigSpec', encode('ConfigSpec', spec)), spec)
  }
})

test('the codec truncates numbers as protobufjs does, and writes 0 for non-numbers', () => {
  const type = ROOT.lookupType('shoal.v1.Resources')
  for (const nanoCpus of [
    -1,
    -5.5,
    1.5,
    2 ** 40 + 0.5,
    -(2 ** 40),
    Number.NaN,
    Number.POSITIVE_INFINITY,
    2 ** 62,
    -(2 ** 63),
  ]) {
    assert.deepEqual(
      decode('Resources', encode('Resources', { nanoCpus })),
      domainOf(type, type.decode(type.encode(type.fromObject({ nanoCpus })).finish())),
      String(nanoCpus),
    )
  }
})

test('the codec refuses to encode values of the wrong type', () => {
  assert.throws(() => encode('Config', { spec: 'none' as never }), TypeError)
  assert.throws(() => encode('Proposal', { actions: { length: 1 } as never }), TypeError)
  assert.throws(() => make('Config', { spec: 5 as never }), TypeError)
  // The writer is usable after the failure.
  assert.deepEqual(decode('Config', encode('Config', { id: 'a' })), make('Config', { id: 'a' }))
})

/** Compares key by key, because the order of fields must be equal too. */
function assertSame(found: unknown, expected: unknown, about: string): void {
  assert.deepEqual(found, expected, about)
  const order = (value: unknown): unknown =>
    value instanceof Uint8Array || typeof value !== 'object' || value === null
      ? null
      : Object.entries(value).map(([key, each]) => [key, order(each)])
  assert.deepEqual(order(found), order(expected), about)
}

function attempt(read: () => unknown): { readonly value: unknown } | { readonly error: unknown } {
  try {
    return { value: read() }
  } catch (error) {
    return { error }
  }
}

function pick<T>(random: SeededRandom, from: readonly T[]): T {
  return from[Math.floor(random.next() * from.length)] as T
}

function randomDraft(type: protobuf.Type, random: SeededRandom): Plain {
  const draft: Plain = {}
  for (const field of type.fieldsArray) {
    field.resolve()
    if (random.next() < 0.25) continue
    const one = (): unknown => randomValue(field, random)
    const count = Math.floor(random.next() * 4)
    if (random.next() < 0.05) draft[field.name] = null
    else if (field.map)
      draft[field.name] = Object.fromEntries(Array.from({ length: count }, () => [pick(random, TEXTS), one()]))
    else draft[field.name] = field.repeated ? Array.from({ length: count }, one) : one()
  }
  return draft
}

function randomValue(field: protobuf.Field, random: SeededRandom): unknown {
  const { resolvedType } = field
  if (resolvedType instanceof protobuf.Type) return randomDraft(resolvedType, random)
  if (resolvedType instanceof protobuf.Enum)
    return pick(random, [
      ...Object.keys(resolvedType.values),
      ...Object.values(resolvedType.values),
      77,
      -3,
      'a-word-of-tomorrow',
    ])
  switch (field.type) {
    case 'string':
      return pick(random, TEXTS)
    case 'bytes':
      return random.bytes(pick(random, [0, 1, 40]))
    case 'bool':
      return random.next() < 0.5
    case 'double':
      return pick(random, [0, -0, 0.5, -1e300, Number.POSITIVE_INFINITY, 7])
    case 'uint32':
      return pick(
        random,
        NUMBERS.filter(each => each < 2 ** 32),
      )
    case 'int64':
      return pick(random, [...NUMBERS, ...NUMBERS.map(each => 0 - each)])
    default:
      return pick(random, NUMBERS)
  }
}

/** Truncated, extended, or with changed bytes. */
function damaged(bytes: Uint8Array, random: SeededRandom): Uint8Array {
  const at = (): number => Math.floor(random.next() * (bytes.length + 1))
  const out = [...bytes]
  for (let changes = 1 + Math.floor(random.next() * 3); changes > 0; changes--) {
    const what = random.next()
    if (what < 0.2) out.length = Math.min(out.length, at())
    else if (what < 0.4) out.splice(at(), 0, ...random.bytes(2))
    else out[at()] = pick(random, [...random.bytes(1), 0, 0x7f, 0x80, 0xff])
  }
  return Uint8Array.from(out)
}

// --- the reference: protobufjs' message, converted field by field

function domainOf(type: protobuf.Type, message: Plain): Plain {
  const out: Plain = {}
  for (const field of type.fieldsArray) {
    const hasPresence =
      !field.repeated && !field.map && (field.partOf !== null || field.resolvedType instanceof protobuf.Type)
    const value = message[field.name]
    if (hasPresence && (!Object.hasOwn(message, field.name) || value === null || value === undefined)) continue
    if (field.map)
      out[field.name] = Object.fromEntries(
        Object.entries(value ?? {}).map(([key, each]) => [key, valueOf(field, each)]),
      )
    else
      out[field.name] = field.repeated
        ? ((value ?? []) as unknown[]).map(each => valueOf(field, each))
        : valueOf(field, value)
  }
  return out
}

function valueOf(field: protobuf.Field, value: unknown): unknown {
  const { resolvedType } = field
  if (resolvedType instanceof protobuf.Type) return domainOf(resolvedType, value as Plain)
  if (resolvedType instanceof protobuf.Enum) return resolvedType.valuesById[value as number] ?? value
  if (field.type === 'bytes') return new Uint8Array(value as Uint8Array)
  return /64$/.test(field.type) ? Number(String(value)) : value
}

test('stored tasks of one template share it in memory, with fields from a newer build, and encode as before', () => {
  const spec = make('TaskSpec', { container: { image: 'nginx', env: ['A=1'] } })
  const [first, second, other] = [spec, spec, { ...spec, forceUpdate: 7 }].map((each, at) =>
    encode('Task', { id: `t${at}`, spec: each }),
  ) as [Uint8Array, Uint8Array, Uint8Array]
  const a = decodeStored('Task', first)
  assert.equal(a.spec, decodeStored('Task', second).spec, 'one object')
  assert.deepEqual(a.spec, spec)
  assert.equal(decodeStored('Task', other).spec?.forceUpdate, 7)
  assert.deepEqual(encode('Task', { ...a, id: 't0' }), first)
  assert.notEqual(decode('Task', first).spec, a.spec, 'a message from outside has a template of its own')
})

test('a shared template is forgotten with the last task that has it', async () => {
  const bytes = encode('Task', { spec: { container: { image: 'of an earlier deployment' } } })
  const template = new WeakRef(decodeStored('Task', bytes).spec ?? assert.fail())
  await setImmediate()
  garbageCollector()()
  assert.equal(template.deref(), undefined)
  assert.equal(decodeStored('Task', bytes).spec?.container?.image, 'of an earlier deployment')
})
