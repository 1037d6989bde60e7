import { isMap, isScalar, isSeq, LineCounter } from 'yaml'
import { decodeText } from '../../base/text/decode-text.ts'
import { Budget } from '../load/budget.ts'
import { parseDocuments } from '../load/yaml/parse-documents.ts'
import { plainScalar } from '../load/yaml/plain-scalar.ts'
import { isDate, isFloat } from '../load/yaml/tree.ts'

/** Why a file cannot be decrypted. The message never contains key material or a decrypted value. */
export class SopsFault extends Error {}

export type SopsNode = SopsMap | SopsList | SopsValue
export interface SopsMap {
  readonly entries: readonly (readonly [key: string, value: SopsNode])[]
}
export interface SopsList {
  readonly items: readonly SopsNode[]
}
export interface SopsValue {
  /** The sops type name, such as `str` or `int`, or `null`. */
  readonly type: string
  /** The value in the encoding over which the MAC is computed. */
  readonly bytes: Buffer
  readonly wasEncrypted?: true
}
export interface SopsDocument {
  /** A binary file is JSON with the one key `data`. */
  readonly format: 'dotenv' | 'json' | 'yaml'
  /** The documents of a YAML file; others have one. */
  readonly trees: readonly SopsMap[]
  /** The section `sops`, flat: "mac", "age/0/recipient". */
  readonly metadata: ReadonlyMap<string, string>
}

const DEPTH_MAX = 100
const MAC = /(?:^sops_mac=|[\s{,]"?mac"?\s*[:=]\s*["']?)ENC\[AES256_GCM,/m
const FORMATS = [
  ['json', /^\s*\{[^]*"sops"\s*:\s*\{/],
  ['yaml', /^"?sops"?:\s*$/m],
  ['ini', /^\[sops\]\s*$/m],
  ['dotenv', /^sops_mac=/m],
] as const

/** Detects sops format by content, because names such as `.env.production` and `key.pem.enc` are unreliable. */
export function isSops(bytes: Uint8Array): boolean {
  return detect(bytes) !== undefined
}

function detect(
  bytes: Uint8Array,
): { readonly format: (typeof FORMATS)[number][0]; readonly text: string } | undefined {
  const text = decodeText(bytes)
  if (typeof text !== 'string' || !MAC.test(text)) return undefined
  const format = FORMATS.find(([, pattern]) => pattern.test(text))?.[0]
  return format === undefined ? undefined : { format, text }
}

/** @throws SopsFault */
export function readDocument(bytes: Uint8Array): SopsDocument {
  const found = detect(bytes)
  if (found === undefined) throw new SopsFault('it is not in sops format')
  const { format, text } = found
  if (format === 'ini')
    throw new SopsFault('the INI format of sops is not supported; encrypt the file with --input-type binary')
  const conflict = /^<{7} /m.exec(text)
  if (conflict !== null) throw new SopsFault(`line ${lineAt(text, conflict.index)} has an unresolved merge conflict`)
  if (format === 'dotenv') return readDotenv(text)
  const roots = readTrees(text)
  const section = roots[0]?.entries.find(([key]) => key === 'sops')?.[1]
  return {
    format,
    trees: roots.map(({ entries }) => ({ entries: entries.filter(([key]) => key !== 'sops') })),
    metadata: new Map(section === undefined ? [] : leavesOf(section).map(([path, value]) => flat(path, value))),
  }
}

function flat(path: readonly (string | number)[], { bytes }: SopsValue): readonly [string, string] {
  return [path.join('/'), bytes.toString()]
}

/** All scalar values with their paths, in file order. */
export function leavesOf(
  node: SopsNode,
  path: readonly (string | number)[] = [],
): readonly (readonly [path: readonly (string | number)[], value: SopsValue])[] {
  if ('entries' in node) return node.entries.flatMap(([key, value]) => leavesOf(value, [...path, key]))
  if ('items' in node) return node.items.flatMap((item, at) => leavesOf(item, [...path, at]))
  return [[path, node]]
}

function readDotenv(text: string): SopsDocument {
  const entries: (readonly [string, SopsValue])[] = []
  const metadata = new Map<string, string>()
  for (const [index, line] of text.split('\n').entries()) {
    if (line === '' || line.startsWith('#')) continue
    const at = line.indexOf('=')
    if (at < 0) throw new SopsFault(`line ${index + 1} is no line of the form NAME=value`)
    const [name, value] = [line.slice(0, at), line.slice(at + 1).replaceAll('\\n', '\n')]
    if (name.startsWith('sops_')) metadata.set(name.slice('sops_'.length).replace(/__(?:map|list)_/g, '/'), value)
    else entries.push([name, valueOf('str', value)])
  }
  return { format: 'dotenv', trees: [{ entries }], metadata }
}

/** Parses YAML or JSON. Avoids readYaml(), which resolves `<<`, while sops treats that as an ordinary key. */
function readTrees(text: string): readonly SopsMap[] {
  const budget = new Budget()
  const documents = parseDocuments(text, new LineCounter(), {
    value: () => budget.spend({ values: 1 }, 'encrypted files'),
    document: () => undefined,
    nest: levels => {
      if (levels > DEPTH_MAX) throw new SopsFault(`its values are nested more than ${DEPTH_MAX} levels deep`)
    },
  })
  return documents.map(({ errors: [error], contents }) => {
    if (error !== undefined) throw new SopsFault(`it is damaged in line ${lineAt(text, error.pos[0])}`)
    const root = nodeOf(contents)
    return 'entries' in root ? root : { entries: [] }
  })
}

function nodeOf(node: unknown): SopsNode {
  if (isMap(node))
    return { entries: node.items.map(({ key, value }) => [isScalar(key) ? (key.source ?? '') : '', nodeOf(value)]) }
  if (isSeq(node)) return { items: node.items.map(nodeOf) }
  if (node === null) return valueOf('null', '')
  if (!isScalar(node)) throw new SopsFault('it has an alias, which sops does not write')
  const source = String(node.value)
  const value = node.type === 'PLAIN' ? plainScalar(source) : source
  if (value === null) return valueOf('null', '')
  if (typeof value === 'boolean') return valueOf('bool', value ? 'True' : 'False')
  if (isFloat(value)) return valueOf('float', decimalText(value.float))
  if (isDate(value)) return valueOf('time', source)
  return valueOf(typeof value === 'string' ? 'str' : 'int', String(value))
}

function valueOf(type: string, text: string): SopsValue {
  return { type, bytes: Buffer.from(text) }
}

/** The shortest digits without an exponent, as Go's format 'f'. */
function decimalText(float: number): string {
  if (!Number.isFinite(float)) return Number.isNaN(float) ? 'NaN' : float > 0 ? '+Inf' : '-Inf'
  const [, sign = '', first = '', rest = '', power] = /^(-?)(\d)\.?(\d*)e(.*)$/.exec(String(float)) ?? []
  if (power === undefined) return Object.is(float, -0) ? '-0' : String(float)
  const [digits, exponent] = [first + rest, Number(power)]
  return sign + (exponent < 0 ? `0.${'0'.repeat(-exponent - 1)}${digits}` : digits.padEnd(exponent + 1, '0'))
}

function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length
}
