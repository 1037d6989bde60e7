import { isDeepStrictEqual } from 'node:util'
import { FILE_SYNC_RPC } from '../../../src/api/generated/buildkit/methods.ts'
import type { ClientFile } from '../../../src/api/engine/client-folders.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { isRegularMode, typeOfMode } from '../buildkit/session/go-file-mode.ts'

const SLASH = 0x2f
/** Tags in a FilePacket: field number and wire type. */
const STAT_TAG = (2 << 3) | 2
const MODIFIED_TAG = 6 << 3
const NO_ATTRIBUTES: ReadonlyMap<string, Buffer> = new Map()

export interface ListedFile {
  readonly stat: ClientFile
  /** The encoded FilePacket. An unchanged file usually has the same encoding. */
  readonly message: Buffer
}

/** @throws `build-files-failed` */
export function statOf(message: Buffer): ClientFile {
  try {
    const { stat } = FILE_SYNC_RPC.diffCopy.decodeResponse(message)
    if (stat !== undefined) return stat
  } catch {
    // Reported below.
  }
  const readable = /[\x20-\x7e\ufffd]{2,}/.exec(message.toString('utf8', 4, 300))?.[0] ?? ''
  throw badList(`a name is not UTF-8, or its entry is damaged: ${readable}`)
}

export function badList(reason: string): ShoalError {
  return new ShoalError('invalid-argument', 'build-files-failed', `the client's list of files is not valid: ${reason}`)
}

/** The order of a list: depth first, and by the bytes of the names. */
export function comparePaths(a: string, b: string): number {
  if (a === b) return 0
  const length = Math.min(a.length, b.length)
  let at = 0
  while (at < length && a.charCodeAt(at) === b.charCodeAt(at)) at++
  const rankOf = (path: string): number => (path.charCodeAt(at) === SLASH ? 0 : (path.codePointAt(at) ?? -1))
  return rankOf(a) - rankOf(b)
}

export function isBelow(path: string, directory: string): boolean {
  return directory === '' || (path.charCodeAt(directory.length) === SLASH && path.startsWith(directory))
}

export function isDirectory({ mode }: ClientFile): boolean {
  return typeOfMode(mode) === 'directory'
}

export function isHardLink({ mode, linkName }: ClientFile): boolean {
  return isRegularMode(mode) && linkName !== ''
}

/** Whether this is a regular file, and not a hard link to an earlier one. */
export function hasContents({ mode, linkName }: ClientFile): boolean {
  return isRegularMode(mode) && linkName === ''
}

/** Extended attributes come in any order, so two messages for one file may differ. */
export function isSameFile(a: ListedFile, b: ListedFile): boolean {
  if (a.message.length !== b.message.length) return false
  return a.message.equals(b.message) || (isDeepStrictEqual(a.stat, b.stat) && modifiedNanosOf(a) === modifiedNanosOf(b))
}

/**
 * The extended attributes that are kept in a build context: only `user.*`. BuildKit also drops file capabilities when
 * it transfers a context.
 */
export function attributesOf({ xattrs }: ClientFile): ReadonlyMap<string, Buffer> {
  const kept = Object.entries(xattrs).filter(([name]) => /^user\.[^=\0]+$/.test(name))
  if (kept.length === 0) return NO_ATTRIBUTES
  return new Map(kept.sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, value]) => [name, Buffer.from(value)]))
}

/** Read from the message, since the number in `stat` is exact only to 256 ns. */
export function modifiedNanosOf({ message }: ListedFile): bigint {
  let at = 0
  const next = (): number => {
    let value = 0
    for (let unit = 1, byte = 0x80; byte >= 0x80; unit *= 0x80) value += ((byte = message[at++] ?? 0) & 0x7f) * unit
    return value
  }
  while (at < message.length) {
    const tag = next()
    const start = at
    const value = next()
    if (tag === MODIFIED_TAG) {
      const add = (sum: bigint, byte: number): bigint => (sum << 7n) | BigInt(byte & 0x7f)
      return BigInt.asIntN(64, message.subarray(start, at).reduceRight(add, 0n))
    }
    // Skip length-delimited fields, except the nested stat, which contains the time.
    if ((tag & 7) === 2 && tag !== STAT_TAG) at += value
  }
  return 0n
}
