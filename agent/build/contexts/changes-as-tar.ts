import type { FileContents } from '../../../src/api/engine/client-folders.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { createSha256, sha256 } from '../../../src/system/sha256.ts'
import { TAR_END, tarHeader, tarPadding } from '../../engine/files/tar-header.ts'
import { permissionsOfMode, typeOfMode } from '../buildkit/session/go-file-mode.ts'
import { digestOf, isInDoubt, type FileList } from './file-list.ts'
import type { ChangedFile, Fetch, ListChanges } from './list-changes.ts'
import { attributesOf, badList, hasContents, isHardLink, modifiedNanosOf } from './listed-file.ts'
import type { Listing } from './listing.ts'
import type { Pace } from './pace.ts'

/** Contents are asked for ahead of their turn, up to these limits. A larger file is asked for alone. */
const AHEAD_BYTES = 4 * 1024 * 1024
const AHEAD_FILES = 1_024
const BURST_FILES = 64
/** By so much a file that is held in memory may have grown since it was listed. */
const GROWTH_BYTES = 32 * 1024
/** Small pieces go to the unpacking program together. */
const CHUNK_BYTES = 64 * 1024
const SECOND_NANOS = 1_000_000_000n
const EMPTY_DIGEST = sha256('')

/**
 * Fetches the files that have to be written, and notes their checksums in the new list.
 * @throws `build-files-failed`
 */
export async function* changesAsTar(changes: ListChanges, listing: Listing, pace: Pace): AsyncIterable<Uint8Array> {
  const { after } = changes
  let chunk: Uint8Array[] = []
  let chunkBytes = 0
  const asked = askedAhead(changes.fetches(), listing)
  for (const file of changes.writes()) {
    const contents = hasContents(file.stat) && file.stat.size > 0 ? asked.next().value : undefined
    const isLarge = contents !== undefined && file.stat.size > AHEAD_BYTES
    if (!isLarge)
      for (const piece of contents === undefined ? bare(file, after) : small(file, await contents.whole(), after)) {
        chunk.push(piece)
        chunkBytes += piece.length
      }
    if (isLarge || chunkBytes >= CHUNK_BYTES) {
      if (chunkBytes > 0) yield Buffer.concat(chunk, chunkBytes)
      chunk = []
      chunkBytes = 0
    }
    if (isLarge) yield* large(file, contents, after)
    if (contents !== undefined) pace.fetched()
    if (pace.isTurnOver()) await pace.nextTurn()
  }
  yield Buffer.concat([...chunk, TAR_END])
}

/** Holds little for each file: what waits here outlives the young generation, and makes the heap grow. */
function* askedAhead(fetches: Iterator<Fetch, undefined>, listing: Listing): Generator<FileContents, undefined> {
  const queue: FileContents[] = []
  const sizes: number[] = []
  let aheadBytes = 0
  for (let fetch = fetches.next().value; ; aheadBytes -= sizes.shift() ?? 0) {
    // In bursts, since each write to the client costs more than a request in it.
    if (queue.length <= AHEAD_FILES - BURST_FILES)
      for (; fetch !== undefined && queue.length < AHEAD_FILES; fetch = fetches.next().value) {
        const { size } = fetch
        if (queue.length > 0 && aheadBytes + size > AHEAD_BYTES) break
        aheadBytes += size
        sizes.push(size)
        queue.push(listing.ask(fetch, size > AHEAD_BYTES ? size : size + GROWTH_BYTES + 1))
      }
    const next = queue.shift()
    if (next === undefined) return
    yield next
  }
}

/** A file without contents of its own. */
function bare(file: ChangedFile, list: FileList): readonly Uint8Array[] {
  const { stat, at } = file
  if (hasContents(stat)) list.setContents(at, EMPTY_DIGEST, false)
  if (isHardLink(stat)) {
    const first = list.find(stat.linkName)
    if (first === undefined || first.at >= at || !hasContents(first.stat))
      throw badList(`"${stat.path}" is a hard link to no file before it`)
    list.setContents(at, digestOf(first), isInDoubt(first))
  }
  return [headerOf(file, 0)]
}

/** As with BuildKit, what arrives counts, not the listed size: a file that the client cannot read arrives empty. */
function small(file: ChangedFile, bytes: Uint8Array, list: FileList): readonly Uint8Array[] {
  if (bytes.length > file.stat.size + GROWTH_BYTES) throw changedMeanwhile(file)
  list.setContents(file.at, sha256(bytes), bytes.length !== file.stat.size)
  return [headerOf(file, bytes.length), bytes, tarPadding(bytes.length)]
}

/** Its header leaves before its end is known. So one that grows, such as a log, ends at its listed size. */
async function* large(file: ChangedFile, contents: FileContents, list: FileList): AsyncIterable<Uint8Array> {
  const hash = createSha256()
  let size = 0
  for (let pieces = await contents.next(); pieces !== undefined; pieces = await contents.next())
    for (const piece of pieces) {
      if (size === 0) yield headerOf(file, file.stat.size)
      hash.update(piece)
      size += piece.length
      yield piece
    }
  if (size > 0 && size < file.stat.size) throw changedMeanwhile(file)
  list.setContents(file.at, hash.digest(), size === 0)
  yield size === 0 ? headerOf(file, 0) : tarPadding(size)
}

function headerOf(file: ChangedFile, size: number): Buffer {
  const { stat } = file
  const type = isHardLink(stat) ? 'link' : (typeOfMode(stat.mode) ?? 'file')
  const modified = modifiedNanosOf(file)
  const nanos = ((modified % SECOND_NANOS) + SECOND_NANOS) % SECOND_NANOS
  return tarHeader({
    name: type === 'directory' ? `${stat.path}/` : stat.path,
    type,
    mode: permissionsOfMode(stat.mode),
    uid: 0,
    gid: 0,
    size,
    mtimeSeconds: Number((modified - nanos) / SECOND_NANOS),
    mtimeNanos: Number(nanos),
    linkName: stat.linkName,
    device: { major: stat.deviceMajor, minor: stat.deviceMinor },
    attributes: attributesOf(stat),
  })
}

function changedMeanwhile({ stat }: ChangedFile): ShoalError {
  const message = `${stat.path} changed while it was sent; build again, or leave it out with .dockerignore`
  return new ShoalError('invalid-argument', 'build-files-failed', message)
}
