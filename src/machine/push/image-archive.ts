import { mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, posix } from 'node:path'
import { Readable, type Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import zlib from 'node:zlib'
import { ShoalError } from '../../base/errors.ts'
import { createSha256 } from '../../system/sha256.ts'
import { createTarParser } from '../../system/tar.ts'

/** Limits for configurations and manifests, which are read into memory: for one, and for all of an archive. */
const JSON_BYTES_MAX = 8 * 1024 * 1024
const ALL_JSON_BYTES_MAX = 64 * 1024 * 1024
const CHUNK_BYTES = 256 * 1024
/** How much of each file is read ahead to detect its format: one tar header. */
const HEAD_BYTES = 512

export interface SendLayersOptions {
  /** Digests of all uncompressed layers of the image. */
  readonly layers: readonly string[]
  /** Digests of the layers to send. */
  readonly wanted: readonly string[]
  readonly send: (digest: string, content: AsyncIterable<Uint8Array>) => Promise<void>
}

/**
 * Reads the archive of `docker save` once, and sends each wanted layer uncompressed. Its index comes last, so layers
 * are recognized by their digest: by the name in an OCI layout, else after hashing them into a temporary file (the
 * layout before Docker 25, and the compressed blobs of containerd's store).
 * @returns the archive's JSON files, among them the configuration
 * @throws ShoalError `unusable-image-archive` (failed-precondition)
 */
export async function sendLayers(
  archive: Readable,
  { layers, wanted, send }: SendLayersOptions,
): Promise<readonly Buffer[]> {
  const left = new Set(wanted)
  const documents: Buffer[] = []
  let documentBytes = 0
  const parser = createTarParser()
  // A failure destroys the parser, so the loop below throws the error.
  pipeline(archive, parser).catch(() => undefined)
  for await (const entry of parser) {
    const { name, type, size = 0 } = entry.header
    const digestFromName = posix.normalize(name).replace(/^blobs\/sha256\//, 'sha256:')
    const { head, content } = await peek(entry as AsyncIterable<Uint8Array>)
    if (type === 'file' && size <= JSON_BYTES_MAX && isJson(head)) {
      documentBytes += size
      if (documentBytes > ALL_JSON_BYTES_MAX) throw unusableArchiveError('it has too many JSON files')
      const chunks: Uint8Array[] = []
      for await (const chunk of content) chunks.push(chunk)
      documents.push(Buffer.concat(chunks))
    } else if (left.delete(digestFromName)) await send(digestFromName, content)
    else if (type === 'file' && left.size > 0 && !layers.includes(digestFromName))
      await spool(decompressed(head, content), async (digest, read) => {
        if (left.delete(digest)) await send(digest, read())
      })
    else for await (const _chunk of content) continue
  }
  if (left.size > 0)
    throw unusableArchiveError(`it lacks the layer ${[...left].join(', ')}; pull or build the image again`)
  return documents
}

export function unusableArchiveError(reason: string): ShoalError {
  return new ShoalError('failed-precondition', 'unusable-image-archive', `cannot use the engine's export: ${reason}`)
}

async function peek(
  source: AsyncIterable<Uint8Array>,
): Promise<{ readonly head: Buffer; readonly content: AsyncIterable<Uint8Array> }> {
  const iterator = source[Symbol.asyncIterator]()
  let head = Buffer.alloc(0)
  while (head.length < HEAD_BYTES) {
    const next = await iterator.next()
    if (next.done === true) return { head, content: Readable.from([head]) }
    head = Buffer.concat([head, next.value])
  }
  async function* content(): AsyncIterable<Uint8Array> {
    yield head
    yield* { [Symbol.asyncIterator]: () => iterator }
  }
  return { head, content: content() }
}

/** Also requires that there is no NUL byte, because a tar begins with a file name, which may begin with a brace. */
function isJson(head: Buffer): boolean {
  return /^\s*[{[]/.test(head.toString('latin1', 0, HEAD_BYTES)) && !head.subarray(0, HEAD_BYTES).includes(0)
}

function decompressed(head: Buffer, content: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  const magic = head.toString('hex', 0, 4)
  if (!magic.startsWith('1f8b08') && magic !== '28b52ffd') return content
  const { createZstdDecompress } = zlib as { readonly createZstdDecompress?: () => Transform }
  const decoder = magic === '28b52ffd' ? createZstdDecompress?.() : zlib.createGunzip({ chunkSize: CHUNK_BYTES })
  if (decoder === undefined)
    throw unusableArchiveError('a layer is compressed with zstd, which needs Node.js 22.15 or later')
  pipeline(content, decoder).catch(() => undefined)
  return decoder
}

/**
 * Writes content to a temporary file while hashing it. Except on Windows, the file is unlinked right after opening, so
 * that a crash leaves nothing behind.
 */
async function spool(
  content: AsyncIterable<Uint8Array>,
  use: (digest: string, read: () => AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'shoal-push-'))
  const remove = async (): Promise<void> => rm(folder, { recursive: true, force: true })
  const file = await open(join(folder, 'layer'), 'a+').finally(process.platform === 'win32' ? undefined : remove)
  try {
    const hash = createSha256()
    for await (const chunk of content) {
      hash.update(chunk)
      await file.appendFile(chunk)
    }
    await use(`sha256:${hash.digest('hex')}`, () => file.createReadStream({ start: 0, highWaterMark: CHUNK_BYTES }))
  } finally {
    await file.close()
    await remove()
  }
}
