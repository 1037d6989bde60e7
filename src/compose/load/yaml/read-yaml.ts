import { isAlias, isMap, isScalar, isSeq, type Document, type YAMLParseError } from 'yaml'
import type { Place } from '../../model.ts'
import { Budget, tooLarge, type Size } from '../budget.ts'
import { foreignCharacter } from './foreign-character.ts'
import { parseLenient, startOfFault } from './parse-lenient.ts'
import { plainScalar } from './plain-scalar.ts'
import { isFloat, type MapEntry, type Scalar, type Tree } from './tree.ts'

/** Nesting is limited because the code that walks a tree is recursive. */
const DEPTH_MAX = 100

/** Explanations of the parser's error codes. */
const MEANINGS: readonly (readonly [code: string, message: RegExp, meaning: string])[] = [
  ['TAB_AS_INDENT', /./, 'YAML indents by spaces, not tabs'],
  ['MISSING_CHAR', /^Missing closing/, 'the quote that begins here is not closed'],
  ['MISSING_CHAR', /^Implicit map keys|map-value/, 'the colon behind a key is missing'],
  ['MISSING_CHAR', /between flow/, 'a comma is missing, or a text with brackets or braces needs quotes'],
  [
    'MULTILINE_IMPLICIT_KEY',
    /./,
    'a key and its colon must stand in one line; is a colon missing, or the blank behind it?',
  ],
  ['BLOCK_AS_IMPLICIT_KEY', /./, 'a text that has ": " in it needs quotes'],
  ['BAD_INDENT', /same column|sequence/, 'the line must begin in the same column as the others of its level'],
  ['BAD_INDENT', /^Flow/, 'a bracket or brace is not closed'],
  ['BAD_SCALAR_START', /./, 'a text that begins with this character needs quotes'],
  ['BAD_DQ_ESCAPE', /./, 'there is no such escape in double quotes; write \\\\ for a backslash, or use single quotes'],
]

/** The size and depth of a tree with its aliases expanded. */
interface Extent extends Size {
  readonly depth: number
}

export type Report = (place: Place, message: string) => void

/**
 * Parses the documents of a file. Errors are reported with their position, and invalid values omitted.
 * @throws ShoalError `bad-stack-file` if the file expands beyond the limits
 */
export function readYaml(file: string, text: string, report: Report, budget = new Budget()): readonly Tree[] {
  const control = /[\0-\x08\v\f\x0e-\x1f\x7f]/.exec(text)
  if (control !== null) {
    const before = text.slice(0, control.index).split('\n')
    const place = { file, line: before.length, column: (before.at(-1)?.length ?? 0) + 1 }
    report(place, 'there is a control character here: the file is no text, or damaged')
    return []
  }
  const start = { file, line: 1, column: 1 }
  budget.spend({ bytes: text.length }, 'files', start)
  const parsed = parseLenient(text, {
    value: () => budget.spend({ values: 1 }, 'files', start),
    document: () => budget.countDocument(start),
    nest: levels => {
      if (levels > DEPTH_MAX) throw tooDeep(start)
    },
  })
  const placeAt = (offset: number): Place => ({ file, ...parsed.placeAt(offset) })
  if (parsed.documents.length === 0) report(placeAt(0), 'the file is empty')
  const broken = parsed.documents.find(document => document.errors.length > 0)
  const [fault] = broken?.errors ?? []
  if (broken === undefined || fault === undefined)
    return parsed.documents.map(document => new TreeBuilder(placeAt, report, budget).read(document.contents))
  const { place, message } = describeSyntax(broken, fault, text, placeAt)
  report(place, message)
  return []
}

/** Converts the nodes of a document to a tree. Aliases share their subtree. */
class TreeBuilder {
  readonly #anchors = new Map<string, Tree>()
  readonly #extents = new Map<Tree, Extent>()
  readonly #placeAt: (offset: number) => Place
  readonly #report: Report
  readonly #budget: Budget
  #depth = 0
  constructor(placeAt: (offset: number) => Place, report: Report, budget: Budget) {
    this.#budget = budget
    this.#placeAt = placeAt
    this.#report = report
  }

  read(node: unknown): Tree {
    return this.#node(node, this.#placeAt(0))
  }

  #node(node: unknown, fallbackPlace: Place): Tree {
    if (isAlias(node)) {
      const place = this.#placeOf(node, fallbackPlace)
      const target = this.#anchors.get(node.source)
      if (target !== undefined) {
        const extent = this.#extentOf(target)
        if (this.#depth + extent.depth > DEPTH_MAX) throw tooDeep(place)
        this.#budget.spend(extent, 'aliases', place)
        return target
      }
      this.#report(place, `*${node.source} stands for &${node.source}, which does not stand before it`)
      return nullTree(place)
    }
    if (++this.#depth > DEPTH_MAX) throw tooDeep(this.#placeOf(node, fallbackPlace))
    const tree = this.#value(node, fallbackPlace)
    this.#depth--
    const anchor = (node as { anchor?: string } | null)?.anchor
    if (anchor !== undefined) this.#anchors.set(anchor, tree)
    return tree
  }

  #value(node: unknown, fallbackPlace: Place): Tree {
    const place = this.#placeOf(node, fallbackPlace)
    const name = (node as { tag?: string } | null)?.tag
    const located = { place, ...tagOf(name) }
    if (isMap(node)) return { kind: 'map', entries: this.#entries(node.items, place), ...located }
    if (isSeq(node)) return { kind: 'list', items: node.items.map(item => this.#node(item, place)), ...located }
    if (!isScalar(node)) return { kind: 'scalar', value: null, source: '', ...located }
    const source = typeof node.value === 'string' ? node.value : ''
    return { kind: 'scalar', value: this.#scalar(source, node.type === 'PLAIN', name, place), source, ...located }
  }

  #scalar(source: string, isPlain: boolean, tag: string | undefined, place: Place): Scalar {
    const kind = tag?.replace(/^tag:yaml\.org,2002:/, '')
    if (kind === 'str') return source
    if (kind === 'binary') return Buffer.from(source, 'base64').toString('utf8')
    if (kind === undefined || kind === '!override') return isPlain ? plainScalar(source) : source
    if (kind === tag) return source
    const value = plainScalar(source)
    const matchesTag =
      kind === 'int'
        ? typeof value === 'number' || typeof value === 'bigint'
        : kind === 'float'
          ? typeof value === 'number' || isFloat(value)
          : kind === 'bool'
            ? typeof value === 'boolean'
            : kind !== 'null' || value === null
    if (!matchesTag) this.#report(place, `"${source}" is no !!${kind}`)
    return value
  }

  #entries(items: readonly { readonly key: unknown; readonly value: unknown }[], at: Place): readonly MapEntry[] {
    const explicitEntries = new Map<string, MapEntry>()
    const merged: MapEntry[] = []
    let hasMerge = false
    for (const { key, value } of items) {
      const name = this.#node(key, at)
      if (name.kind !== 'scalar' || typeof name.value !== 'string') {
        this.#report(name.place, name.kind === 'scalar' ? badKey(name.source) : 'a key is a text, no list or mapping')
        this.#node(value, name.place)
        continue
      }
      const entry = { key: name.value, place: name.place, value: this.#node(value, name.place) }
      const before = explicitEntries.get(entry.key)
      if (before !== undefined)
        this.#report(entry.place, `the key "${entry.key}" stands in line ${before.place.line} already`)
      explicitEntries.set(entry.key, entry)
      if (entry.key !== '<<' || !isScalar(key) || key.type !== 'PLAIN') continue
      for (const each of this.#merged(entry.value)) merged.push(each)
      hasMerge = true
    }
    if (hasMerge) explicitEntries.delete('<<')
    const seen = new Set(explicitEntries.keys())
    return [...explicitEntries.values(), ...merged.filter(entry => !seen.has(entry.key) && seen.add(entry.key))]
  }

  /** Resolves `<<`: of several mappings, the first one with a key wins. */
  #merged(value: Tree): readonly MapEntry[] {
    const sources = value.kind === 'list' ? value.items : [value]
    return sources.flatMap(source => {
      if (source.kind === 'map') return source.entries
      this.#report(source.place, '<< takes a mapping or a list of mappings')
      return []
    })
  }

  #extentOf(tree: Tree): Extent {
    if (tree.kind === 'scalar') return { values: 1, bytes: tree.source.length, depth: 1 }
    const known = this.#extents.get(tree)
    if (known !== undefined) return known
    const extent = { values: 1, bytes: 0, depth: 1 }
    for (const { key, value } of tree.kind === 'map' ? tree.entries : tree.items.map(value => ({ key: '', value }))) {
      const { values, bytes, depth } = this.#extentOf(value)
      extent.values += values
      extent.bytes += key.length + bytes
      extent.depth = Math.max(extent.depth, depth + 1)
    }
    this.#extents.set(tree, extent)
    return extent
  }

  #placeOf(node: unknown, fallbackPlace: Place): Place {
    const offset = (node as { range?: readonly number[] | null } | null)?.range?.[0]
    return offset === undefined ? fallbackPlace : this.#placeAt(offset)
  }
}

function tagOf(name: string | undefined): Pick<Tree, 'tag'> {
  return name === '!reset' ? { tag: 'reset' } : name === '!override' ? { tag: 'override' } : {}
}
function tooDeep(place: Place): Error {
  return tooLarge(`the values are nested more than ${DEPTH_MAX} levels deep`, place)
}
function nullTree(place: Place): Tree {
  return { kind: 'scalar', value: null, source: '', place }
}
function badKey(source: string): string {
  return source === '' ? 'a key is missing before the colon' : `the key ${source} is no text; put it in quotes`
}

/** Describes the first error of a document, which causes the others, at the line that is responsible. */
function describeSyntax(
  document: Document.Parsed,
  fault: YAMLParseError,
  text: string,
  placeAt: (offset: number) => Place,
): { readonly place: Place; readonly message: string } {
  const place = placeAt(startOfFault(document, fault))
  const lines = text.split('\n')
  const ownCause = foreignCharacter(lines[place.line - 1] ?? '')
  // The parser accepts some malformed keys, and fails only at a later line.
  const malformedKeyLine = ownCause === undefined ? lines.findIndex(line => STRANGE_KEY.test(line)) : -1
  const blamed = malformedKeyLine < 0 ? place : { ...place, line: malformedKeyLine + 1, column: 1 }
  const cause = ownCause ?? (malformedKeyLine < 0 ? undefined : foreignCharacter(lines[malformedKeyLine] ?? ''))
  const meaning = MEANINGS.find(([code, message]) => code === fault.code && message.test(fault.message))?.[2]
  const plain = meaning ?? fault.message.charAt(0).toLowerCase() + fault.message.slice(1)
  const usesParserMessage = cause === undefined || (fault.code === 'TAB_AS_INDENT' && cause.includes('tab'))
  return { place: blamed, message: `this is no YAML: ${usesParserMessage ? plain : cause}` }
}

/** A Markdown fence, or a key whose colon or blank is a look-alike character. */
const STRANGE_KEY = /^\s*```|^\s*[\w.-]+(?:\uff1a|:[\u00a0\u2007\u202f\u3000\u200b-\u200d\ufeff])/
