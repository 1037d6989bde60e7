import { closeSync, openSync, readSync, statSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { decodeText } from '../../base/text/decode-text.ts'
import type { Place } from '../model.ts'
import { BYTES_MAX } from './budget.ts'
import type { Faults } from './faults.ts'

const TEMPLATE_ENDS = ['.example', '.sample', '.template', '.dist', '-example', '-sample']
const ENV_TEMPLATES = ['env.example', 'env.sample', 'example.env', 'sample.env']

/** Reads each file of a load once. Paths are relative to the command's folder; "-" is standard input. */
export class TextFiles {
  readonly #cache = new Map<string, Uint8Array | Error>()
  readonly #folder: string
  readonly #stdin: Uint8Array
  /** True for a stack file that was sent to a daemon as text: only standard input can be read. */
  readonly isSentAsText: boolean
  constructor(folder: string, stdin: Uint8Array, isSentAsText = false) {
    this.isSentAsText = isSentAsText
    this.#folder = folder
    this.#stdin = stdin
  }

  /** The path for messages, relative to the user's folder if the file is in it. */
  displayPath(path: string): string {
    if (path === '-') return this.isSentAsText ? 'stack.yaml' : 'standard input'
    const short = relative(this.#folder, resolve(this.#folder, path))
    return short === '' || short.startsWith('..') ? path : short
  }
  exists(path: string): boolean {
    return !this.isSentAsText && statSync(resolve(this.#folder, path), { throwIfNoEntry: false })?.isFile() === true
  }
  /** Reads a file. If that fails, reports the error at `from`, the key that names the file, and returns undefined. */
  bytes(
    path: string,
    faults: Faults,
    from?: { readonly place?: Place; readonly path: readonly string[] },
  ): Uint8Array | undefined {
    const read = this.#cache.get(path) ?? this.#readNow(path)
    this.#cache.set(path, read)
    if (!(read instanceof Error)) return read
    const { code } = read as NodeJS.ErrnoException
    const reason =
      code === 'ENOENT' ? this.missingFileMessage(path) : code === 'EISDIR' ? 'it is a folder' : read.message
    faults.add(from?.place, from?.path ?? [], `cannot read ${this.displayPath(path)}: ${reason}`)
    return undefined
  }
  text(
    path: string,
    faults: Faults,
    options: { readonly isOptional?: boolean; readonly place?: Place; readonly path?: readonly string[] } = {},
  ): string | undefined {
    if (options.isOptional === true && !this.exists(path)) return undefined
    const bytes = this.bytes(path, faults, {
      path: options.path ?? [],
      ...(options.place === undefined ? {} : { place: options.place }),
    })
    const text = bytes === undefined ? undefined : decodeText(bytes)
    if (typeof text !== 'object') return text
    faults.add({ file: this.displayPath(path), line: text.line, column: text.column }, [], text.message)
    return undefined
  }

  /** The message for a missing file. Suggests copying a template such as `.env.example`, if there is one. */
  missingFileMessage(path: string): string {
    const template = this.templateOf(path)
    const hint = template === undefined ? '' : `; copy ${this.displayPath(template)}, and fill it in`
    return `there is no such file${hint}`
  }
  templateOf(path: string): string | undefined {
    const others = basename(path) === '.env' ? ENV_TEMPLATES.map(name => join(dirname(path), name)) : []
    return [...TEMPLATE_ENDS.map(end => `${path}${end}`), ...others].find(other => this.exists(other))
  }

  #readNow(path: string): Uint8Array | Error {
    if (path === '-') return this.#stdin
    if (this.isSentAsText) return new Error('a file that is sent as text cannot refer to other files')
    try {
      return readBounded(resolve(this.#folder, path))
    } catch (error) {
      return error as Error
    }
  }
}

/** Reads up to BYTES_MAX in chunks, because pipes and devices have no size that could be checked first. */
function readBounded(path: string): Uint8Array {
  const descriptor = openSync(path, 'r')
  try {
    const chunks: Buffer[] = []
    const buffer = Buffer.allocUnsafe(64 * 1024)
    for (let total = 0; total <= BYTES_MAX;) {
      const count = readSync(descriptor, buffer)
      if (count === 0) return Buffer.concat(chunks)
      chunks.push(Buffer.from(buffer.subarray(0, count)))
      total += count
    }
    throw new Error(`it is larger than ${BYTES_MAX / 2 ** 20} MiB`)
  } finally {
    closeSync(descriptor)
  }
}
