import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../../src/api/codec/codec.ts'
import { SCHEMA } from '../../../src/api/generated/schema.ts'
import {
  CONFIG_FIELDS,
  NETWORK_FIELDS,
  refusedFields,
  SECRET_FIELDS,
  SERVICE_FIELDS,
  type FieldTable,
} from './spec-fields.ts'

interface Definition {
  readonly fields?: Readonly<
    Record<string, { readonly type: string; readonly rule?: string; readonly keyType?: string }>
  >
}
const DEFINITIONS: Readonly<Record<string, object | undefined>> = SCHEMA.nested.shoal.nested.v1.nested
const definitionOf = (type: string): Definition | undefined => DEFINITIONS[type]
const fieldsOf = (type: string): Definition['fields'] => definitionOf(type)?.fields
const TABLES = [
  ['ServiceSpec', SERVICE_FIELDS],
  ['NetworkSpec', NETWORK_FIELDS],
  ['SecretSpec', SECRET_FIELDS],
  ['ConfigSpec', CONFIG_FIELDS],
] as const

/** The fields that the table and the message do not both have. A message is never allowed as a whole. */
function undecided(type: string, table: FieldTable, prefix: string): readonly string[] {
  const fields = fieldsOf(type) ?? {}
  return [...new Set([...Object.keys(fields), ...Object.keys(table)])].flatMap(name => {
    const [field, decision, path] = [fields[name], table[name], `${prefix}.${name}`]
    if (field === undefined || decision === undefined) return path
    if (fieldsOf(field.type) === undefined || decision === 'refused') return []
    return typeof decision === 'object' ? undecided(field.type, decision, path) : path
  })
}

/** For each refused field, its path and a message that has only that. */
function* refusedSamples(type: string, table: FieldTable): Iterable<readonly [string, object]> {
  for (const [name, { type: inner, rule, keyType }] of Object.entries(fieldsOf(type) ?? {})) {
    const decision = table[name]
    const holding = (value: unknown): object => ({
      [name]: keyType !== undefined ? { key: '' } : rule === 'repeated' ? [value] : value,
    })
    const value = fieldsOf(inner) === undefined ? ({ string: 'x', bool: true, bytes: Buffer.of(1) }[inner] ?? 1) : {}
    if (decision === 'refused') yield [name, holding(value)]
    else if (typeof decision === 'object')
      for (const [path, sample] of refusedSamples(inner, decision)) yield [`${name}.${path}`, holding(sample)]
  }
}

test('every field of every spec has a decision', () => {
  assert.deepEqual(
    TABLES.flatMap(([type, table]) => undecided(type, table, type)),
    [],
  )
})

test('each refused field is refused by itself, and so is one that the table does not know', () => {
  let count = 0
  for (const [type, table] of TABLES)
    for (const [path, sample] of refusedSamples(type, table)) {
      assert.ok(refusedFields(table, make(type, sample)).includes(`${path} needs an admin`), path)
      count++
    }
  assert.ok(count > 40, String(count))
  assert.deepEqual(refusedFields(SERVICE_FIELDS, { task: { later: 1 } }), ['task.later needs an admin'])
})
