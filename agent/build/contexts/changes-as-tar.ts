import type { FileContents } from '../../../src/api/engine/client-folders.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { createSha256, sha256 } from '../../../src/system/sha256.ts'
import { TAR_END, tarHeader, tarPadding } from '../../engine/files/tar-header.ts'
import { permissionsOfMode, typeOfMode } from '../buildkit/session/go-file-mode.ts'
import { digestOf, needsRefetch, type FileList } from './file-list.ts'
import type { ChangedFile, Fetch, ListChanges } from './list-changes.ts'
import { attributesOf, badList, hasContents, isHardLink, modifiedNanosOf } from './listed-file.ts'
import type { Listing } from './listing.ts'
import type { Pace } from './pace.ts'

/** Limits on prefetching file contents. A file above the byte limit is requested on its own. */
const AHEAD_BYTES = 4 * 1024 * 1024
const AHEAD_FILES = 1_024
const BURST_FILES = 64
/** How much a file that is buffered in memory may have grown since it was listed. */
const GROWTH_BYTES = 32 * 1024
/** Small pieces are batched to this size before they go to the unpacker. */
const CHUNK_BYTES = 64 * 1024
const SECOND_NANOS = 1_000_000_000n
const EMPTY_DIGEST = sha256('')

/**
 * Streams the changed files of a build context as a tar. Fetches their contents from the client, and records their
 * checksums in `changes.after`.
 * @throws `build-files-failed`
 */
export async function* changesAsTar(changes: ListChanges, listing: Listing, pace: Pace): AsyncIterable<Uint8Array> {
  const { after } = changes
  let chunk: Uint8Array[] = []
  let chunkBytes = 0
  const prefetched = prefetch(changes.fetches(), listing)
  for (const file of changes.writes()) {
    const contents = hasContents(file.stat) && file.stat.size > 0 ? prefetched.next().value : undefined
    const isLarge = contents !== undefined && file.stat.size > AHEAD_BYTES
    if (!isLarge)
      for (const piece of contents === undefined
        ? headerOnlyEntry(file, after)
        : bufferedEntry(file, await contents.whole(), after)) {
        chunk.push(piece)
        chunkBytes += piece.length
      }
    if (isLarge || chunkBytes >= CHUNK_BYTES) {
      if (chunkBytes > 0) yield Buffer.concat(chunk, chunkBytes)
      chunk = []
      chunkBytes = 0
    }
    if (isLarge) yield* streamedEntry(file, contents, after)
    if (contents !== undefined) pace.fetched()
    if (pace.isTurnOver()) await pace.nextTurn()
  }
  yield Buffer.concat([...chunk, TAR_END])
}

/**
 * Requests contents ahead of use. Keeps little per file, as queued objects reach V8's old generation and grow the heap.
 */
function* prefetch(fetches: Iterator<Fetch, undefined>, listing: Listing): Generator<FileContents, undefined> {
  const queue: FileContents[] = []
  const sizes: number[] = []
  let aheadBytes = 0
  for (let fetch = fetches.next().value; ; aheadBytes -= sizes.shift() ?? 0) {
    // Request files in bursts, so that many requests share one write to the client, which is the larger cost.
    if (queue.length <= AHEAD_FILES - BURST_FILES)
      for (; fetch !== undefined && queue.length < AHEAD_FILES; fetch = fetches.next().value) {
        const { size } = fetch
        if (queue.length > 0 && aheadBytes + size > AHEAD_BYTES) break
        aheadBytes += size
        sizes.push(size)
        queue.push(listing.requestContents(fetch, size > AHEAD_BYTES ? size : size + GROWTH_BYTES + 1))
      }
    const next = queue.shift()
    if (next === undefined) return
    yield next
  }
}

/** The tar entry of a directory, link, special file or empty file. */
function headerOnlyEntry(file: ChangedFile, list: FileList): readonly Uint8Array[] {
  const { stat, at } = file
  if (hasContents(stat)) list.setContents(at, EMPTY_DIGEST, false)
  if (isHardLink(stat)) {
    const first = list.find(stat.linkName)
    if (first === undefined || first.at >= at || !hasContents(first.stat))
      throw badList(`"${stat.path}" is a hard link to no file before it`)
    list.setContents(at, digestOf(first), needsRefetch(first))
  }
  return [headerOf(file, 0)]
}

/** The tar entry of a buffered file. As in BuildKit, the received size wins: an unreadable file arrives empty. */
function bufferedEntry(file: ChangedFile, bytes: Uint8Array, list: FileList): readonly Uint8Array[] {
  if (bytes.length > file.stat.size + GROWTH_BYTES) throw changedMeanwhile(file)
  list.setContents(file.at, sha256(bytes), bytes.length !== file.stat.size)
  return [headerOf(file, bytes.length), bytes, tarPadding(bytes.length)]
}

/** The tar entry of a streamed file. The header goes first, so a growing file (a log) is cut at its listed size. */
async function* streamedEntry(file: ChangedFile, contents: FileContents, list: FileList): AsyncIterable<Uint8Array> {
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
