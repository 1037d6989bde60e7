import { readdir, readlink } from 'node:fs/promises'

/** Represents a byte that is not UTF-8 as a lone surrogate, which no UTF-8 name contains. */
const ESCAPE = 0xdc00
const ESCAPED = /[\udc80-\udcff]/u
const BEYOND_ASCII = /[\x80-\xff]/

/**
 * Decodes a file name. Bytes that are not UTF-8, such as Latin-1, become lone surrogates. pathOf() converts the name
 * back for the kernel (D-814).
 */
export function nameOf(bytes: Buffer): string {
  if (isText(bytes)) return bytes.toString()
  let text = ''
  for (let at = 0; at < bytes.length;) {
    const length = [1, 2, 3, 4].find(count => at + count <= bytes.length && isText(bytes.subarray(at, at + count)))
    text +=
      length === undefined ? String.fromCharCode(ESCAPE + (bytes[at] ?? 0)) : bytes.toString('utf8', at, at + length)
    at += length ?? 1
  }
  return text
}

/** As nameOf(), for bytes that were read as Latin-1: many names are far cheaper as strings than as buffers. */
export function nameOfLatin1(bytes: string): string {
  return BEYOND_ASCII.test(bytes) ? nameOf(Buffer.from(bytes, 'latin1')) : bytes
}

/** Converts a decoded name to a path for node:fs. */
export function pathOf(text: string): string | Buffer {
  return ESCAPED.test(text) ? bytesOfName(text) : text
}

export function bytesOfName(text: string): Buffer {
  if (!ESCAPED.test(text)) return Buffer.from(text)
  return Buffer.concat(
    [...text].map(char => (ESCAPED.test(char) ? Buffer.from([char.charCodeAt(0) - ESCAPE]) : Buffer.from(char))),
  )
}

/** Lists a directory in byte order. */
export async function namesIn(directory: string): Promise<readonly string[]> {
  return (await readdir(pathOf(directory), { encoding: 'latin1' })).sort().map(nameOfLatin1)
}

export interface Entry {
  readonly name: string
  isDirectory(): boolean
}

export async function entriesIn(directory: string): Promise<readonly Entry[]> {
  const entries = await readdir(pathOf(directory), { encoding: 'buffer', withFileTypes: true })
  return entries.map(entry => ({ name: nameOf(entry.name), isDirectory: () => entry.isDirectory() }))
}

export async function linkTextOf(path: string): Promise<string> {
  return nameOf(await readlink(pathOf(path), { encoding: 'buffer' }))
}

/** Whether the bytes are valid UTF-8. */
export function isText(bytes: Buffer): boolean {
  return Buffer.from(bytes.toString()).equals(bytes)
}
