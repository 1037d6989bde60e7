import { decodeText } from '../../base/text/decode-text.ts'
import { maskValues } from '../../base/text/printable.ts'
import type { KeyPath } from '../model.ts'
import { isSops, leavesOf, type SopsDocument } from '../sops/sops-document.ts'
import type { SopsFiles } from '../sops/sops-files.ts'
import { binaryData, valueText, writePlain } from '../sops/write-plain.ts'
import type { EnvLine, ReportLine } from './env-text.ts'
import type { Faults } from './faults.ts'
import type { TextFiles } from './text-files.ts'

/** Shorter decrypted values are not searched for in other text, because they would match by chance. */
const MATCH_LENGTH_MIN = 6

export type ParseLines = (text: string, report: ReportLine) => readonly EnvLine[]

/** Reads the files of one load that may be in sops format, and tracks which model keys hold decrypted values. */
export class Decrypted {
  readonly #values = new Set<string>()
  readonly #paths = new Map<string, readonly string[]>()
  readonly #files: TextFiles
  readonly #sops: SopsFiles | undefined

  constructor(files: TextFiles, sops: SopsFiles | undefined) {
    this.#files = files
    this.#sops = sops
  }

  /** The keys of the model that hold decrypted values. A list counts as one value. */
  get paths(): readonly (readonly string[])[] {
    return [...this.#paths.values()]
  }

  /** Returns the decrypted file, or an error message; undefined if the file is not in sops format. */
  open(bytes: Uint8Array, path: string): SopsDocument | string | undefined {
    if (!isSops(bytes)) return undefined
    const opened = this.#sops?.open(bytes) ?? 'a file that is sent as text cannot be encrypted'
    return typeof opened === 'string' ? `cannot decrypt ${this.#files.displayPath(path)}: ${opened}` : opened
  }

  /** Reads a stack file, and decrypts it if needed. Undefined after an error, which is added to `faults`. */
  stackText(path: string, faults: Faults): string | undefined {
    const text = this.#files.text(path, faults)
    const opened = text === undefined ? undefined : this.open(Buffer.from(text), path)
    if (opened === undefined) return text
    if (typeof opened === 'string') return void faults.addLine(opened)
    if (binaryData(opened) !== undefined)
      return void faults.addLine(`${this.#files.displayPath(path)} is encrypted as binary; use --input-type yaml`)
    for (const [keys, value] of opened.trees.flatMap(tree => leavesOf(tree))) {
      const merged = keys.filter(key => key !== '<<')
      if (value.wasEncrypted === true) this.#recordValue(merged, valueText(value), valueText(value))
    }
    return writePlain(opened, 'stack.yaml').toString()
  }

  /**
   * Parses the text of an environment or label file, decrypting it if needed. An encrypted file may also be flat YAML
   * or JSON.
   */
  lines(path: string, text: string, faults: Faults, parse: ParseLines): readonly EnvLine[] {
    const file = this.#files.displayPath(path)
    const report: ReportLine = (line, message) => faults.add({ file, line, column: 1 }, [], message)
    const opened = this.open(Buffer.from(text), path)
    if (opened === undefined) return parse(text, report)
    if (typeof opened === 'string') faults.addLine(opened)
    const lines = typeof opened === 'string' ? [] : decryptedLines(opened, file, faults, parse)
    for (const { value } of lines) if (value) this.#values.add(value)
    return lines
  }

  /**
   * Records `path` as decrypted if the variable value that is used there is, or contains, a decrypted value.
   * @param text the list item, if the path ends in a list
   */
  recordUse(path: KeyPath, value: string | null | undefined, text = ''): void {
    if (!value || this.#values.size === 0) return
    const occursInValue = (each: string): boolean => each.length >= MATCH_LENGTH_MIN && value.includes(each)
    if (this.#values.has(value) || [...this.#values].some(occursInValue)) this.#recordValue(path, value, text)
  }

  /** Copies the decrypted keys of service `base` to a service that extends it. */
  inherit(service: string, base: string): void {
    for (const [section, name, ...rest] of this.paths)
      if (section === 'services' && name === base) this.#addPath([section, service, ...rest])
  }

  /** Redacts decrypted values from an error's key path and message. */
  conceal(path: KeyPath, message: string): readonly [path: KeyPath, message: string] {
    const keys = keysOf(path, '')
    const isPrefixOfPath = (decryptedPath: readonly string[]): boolean =>
      decryptedPath.every((key, at) => key === keys[at])
    // `quotable` holds the decrypted values that an error might quote, and that must therefore be masked.
    const masked = maskValues(message, this.#sops?.quotable)
    const decryptedPath = this.paths.find(isPrefixOfPath)
    if (decryptedPath === undefined) return [path, masked]
    const unquoted = masked.replace(/"[^]*"/, '"…"').replace(/(, not )(?!the text|a |nothing).*/, '$1…')
    // Truncate the path, because deeper keys, such as network names, may contain the decrypted value.
    return [decryptedPath, `${unquoted} (the value is decrypted, and not shown)`]
  }

  #recordValue(path: KeyPath, value: string, text: string): void {
    const keys = keysOf(path, text)
    this.#addPath(keys)
    // An environment value is validated, and so may be quoted in an error, only if it is a template.
    const isChecked = keys[2] !== 'environment' || value.includes('{{')
    if (isChecked && value.length >= MATCH_LENGTH_MIN) this.#sops?.quotable.add(value)
  }

  #addPath(keys: readonly string[]): void {
    this.#paths.set(JSON.stringify(keys), keys)
  }
}

/**
 * Truncates a path at its first list index. For an `environment` list, appends the variable name from `item`, because
 * the model stores `environment` as a mapping.
 */
function keysOf(path: KeyPath, item: string): readonly string[] {
  const end = path.findIndex(key => typeof key === 'number')
  const keys = (end < 0 ? path : path.slice(0, end)).map(String)
  const name = end >= 0 && keys.at(-1) === 'environment' ? /^([^=$]+)=/.exec(item)?.[1] : undefined
  return name === undefined ? keys : [...keys, name]
}

function decryptedLines(opened: SopsDocument, file: string, faults: Faults, parse: ParseLines): readonly EnvLine[] {
  const data = opened.format === 'dotenv' ? writePlain(opened, '') : binaryData(opened)
  if (data === undefined)
    return opened.trees
      .flatMap(({ entries }) => entries)
      .flatMap(([name, value], at) => {
        if ('type' in value) return { name, value: valueText(value), line: at + 1 }
        faults.addLine(`${file}: ${name} is a list or a mapping, which a variable cannot hold`)
        return []
      })
  const text = decodeText(data)
  if (typeof text !== 'string') faults.addLine(`${file}: its decrypted content is not UTF-8`)
  // The parser's message may quote the line.
  const report: ReportLine = line =>
    faults.addLine(
      `${file}: line ${line} of the decrypted file${opened.format === 'dotenv' ? ', not counting comments,' : ''} ` +
        'is not NAME=value with closed quotes; single quotes keep a "$"',
    )
  if (typeof text !== 'string') return []
  const [lines, written] = [parse(text, report), text.split('\n')]
  // Warn when "$$" becomes "$": the value is usually a pasted password, and is never shown for checking.
  for (const { name, value = '', line } of lines)
    if (/^[^=]*=[^#]*\$\$/.test(written[line - 1] ?? '') && !value.includes('$$'))
      faults.warn({ file, line, column: 1 }, [], `"$$" in the value of ${name} becomes "$"; single quotes keep both`)
  return lines
}
