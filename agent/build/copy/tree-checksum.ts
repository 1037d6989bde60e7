import { createReadStream, lstatSync, readFileSync, readlinkSync } from 'node:fs'
import { lstat } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import type { IndexedFile, KnownFiles } from '../../../src/api/engine/build-request.ts'
import { createSha256, sha256Hex } from '../../../src/system/sha256.ts'
import { nameOf, namesIn, pathOf } from '../../engine/files/file-name.ts'

/** Files up to this size are read in one piece. */
const SMALL_BYTES = 1 << 18
/** Bytes to read in one turn of the event loop, some 3 ms, with FILE_BYTES for the calls that a file takes. */
const TURN_BYTES = 1 << 21
const FILE_BYTES = 1 << 14
const READ_BYTES = 1 << 18
const TEXT_LENGTH = 1 << 16
const TURN_FILES = 2_000

export interface ChecksumOptions {
  /** Whether something below a directory may not be excluded. */
  readonly isEntered?: (path: string) => boolean
  /** Counts owners other than root, for copies that keep them. */
  readonly countsOwners?: boolean
  /** Files that are known without reading them. Their owner is root. */
  readonly index?: KnownFiles | undefined
  /** For large files that are not in the index; contentChecksum() by default. */
  readonly checksumOf?: ((path: string, sizeBytes: number) => Promise<string>) | undefined
  /** Nothing is excluded. */
  readonly isWhole?: boolean
}

type Choice = ChecksumOptions & { readonly isExcluded: (path: string) => boolean }

/**
 * Checksum of a file or directory for the build cache: names, types, permissions and contents. Times do not count.
 * @param name name in the destination, where it differs from the destination's own
 */
export async function treeChecksum(
  path: string,
  name: string,
  isExcluded: (path: string) => boolean,
  options: ChecksumOptions = {},
): Promise<string> {
  const choice = { ...options, isExcluded }
  const { index, isWhole = false } = options
  if (index !== undefined) {
    const key = JSON.stringify([path, name])
    const kept = isWhole ? index.checksums.get(key) : undefined
    if (kept !== undefined) return kept
    const files = index.walk(path)
    if (files !== undefined) {
      const { checksum, count } = await knownChecksum(files, name, choice)
      if (isWhole && count > 1) index.checksums.set(key, checksum)
      return checksum
    }
  }
  const walk = new ChecksumWalk(choice)
  await walk.add(path, name, '')
  return walk.digest()
}

/** The lines of ChecksumWalk, from an index. @returns also the number of files */
async function knownChecksum(
  files: Iterable<IndexedFile>,
  name: string,
  { isExcluded, isEntered }: Choice,
): Promise<{ readonly checksum: string; readonly count: number }> {
  const hash = createSha256()
  // Collected, since each call of the hash costs more than a line.
  let text = ''
  let count = 0
  let topLength = 0
  let skipped: string | undefined
  for (const { path, mode, content, attributes } of files) {
    if (count++ === 0) topLength = path === '' ? 0 : path.length + 1
    if (count % TURN_FILES === 0) await setImmediate()
    if (skipped !== undefined && path.startsWith(skipped)) continue
    const below = path.slice(topLength)
    if (below === '' || !isExcluded(below))
      text += lineOf(below === '' ? name : `${name}/${below}`, mode, content, attributesText(attributes))
    if (content === '' && below !== '' && isEntered?.(below) === false) skipped = `${path}/`
    if (text.length > TEXT_LENGTH) {
      hash.update(text)
      text = ''
    }
  }
  return { checksum: hash.update(text).digest('hex'), count }
}

/** @param attributes sorted by name */
function attributesText(attributes: ReadonlyMap<string, Buffer>): string {
  let text = ''
  for (const [name, value] of attributes) text += ` ${JSON.stringify(name)}=${value.toString('hex')}`
  return text
}

function lineOf(name: string, mode: number, content: string, owner = ''): string {
  return `${JSON.stringify(name)} ${mode.toString(8)} ${JSON.stringify(content)}${owner}\n`
}

/**
 * Contexts and layers are the daemon's own files, so calls may block here, for a short time: through libuv's pool each
 * takes 20 times as much processor time.
 */
class ChecksumWalk {
  readonly #hash = createSha256()
  readonly #choice: Choice
  #turnBytes = 0

  constructor(choice: Choice) {
    this.#choice = choice
  }

  digest(): string {
    return this.#hash.digest('hex')
  }

  async add(path: string, name: string, below: string): Promise<void> {
    const { isExcluded, isEntered, countsOwners } = this.#choice
    const isLong = this.#turnBytes > TURN_BYTES
    if (isLong) this.#turnBytes = 0
    const stat = isLong ? await lstat(pathOf(path)) : lstatSync(pathOf(path))
    if (below === '' || !isExcluded(below)) {
      const what = stat.isFile()
        ? stat.size <= SMALL_BYTES
          ? sha256Hex(readFileSync(pathOf(path)))
          : await (this.#choice.checksumOf ?? contentChecksum)(path, stat.size)
        : stat.isSymbolicLink()
          ? nameOf(readlinkSync(pathOf(path), { encoding: 'buffer' }))
          : stat.isDirectory()
            ? ''
            : `${stat.rdev}`
      const owner = countsOwners === true && stat.uid + stat.gid > 0 ? ` ${stat.uid}:${stat.gid}` : ''
      this.#hash.update(lineOf(name, stat.mode, what, owner))
    }
    this.#turnBytes += FILE_BYTES + (stat.size <= SMALL_BYTES ? stat.size : 0)
    if (!stat.isDirectory() || (below !== '' && isEntered?.(below) === false)) return
    for (const entry of await namesIn(path))
      await this.add(join(path, entry), `${name}/${entry}`, below === '' ? entry : `${below}/${entry}`)
  }
}

/** SHA-256 of a file, in hex. */
export async function contentChecksum(path: string, sizeBytes: number): Promise<string> {
  const hash = createSha256()
  const highWaterMark = Math.max(1, Math.min(sizeBytes, READ_BYTES))
  for await (const chunk of createReadStream(pathOf(path), { highWaterMark })) hash.update(chunk as Buffer)
  return hash.digest('hex')
}
