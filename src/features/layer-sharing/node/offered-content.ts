/** What a node reads when a neighbour claims an offer. The content may still be arriving. */
import { open, type FileHandle } from 'node:fs/promises'
import type { LayerStore } from '../../../../agent/engine/image/layer-store.ts'
import type { Clock } from '../../../base/clock.ts'
import { FRAME_BYTES, type ReadOffered } from './blob-link.ts'

/** Pause of a reader that has caught up with the download. */
const CAUGHT_UP_MS = 20
/** It says so after this many pauses. */
const PAUSES_UNTOLD = 25

/** A manifest or a configuration; without bytes until they are verified. */
export interface ArrivingDocument {
  bytes?: Uint8Array
}

export interface ArrivingLayer {
  readonly digest: string
  readonly size: number
  readonly diffId: string
  /** Until its source has sent something, files of that digest may be those of an image with another login. */
  hasBegun: boolean
  isPulling: boolean
}

export interface LayerFiles {
  readonly layers: Pick<LayerStore, 'get' | 'blobPath' | 'tar'>
  /** The names that a download has, one after the other. */
  readonly downloadPaths: (digest: string) => readonly string[]
}

export function readDocument(document: ArrivingDocument, clock: Clock): ReadOffered {
  return async function* (fromByte, signal) {
    const pause = pauses(clock, signal)
    while (document.bytes === undefined) yield* pause()
    yield document.bytes.subarray(fromByte)
  }
}

/** Follows the download's file, or reads the layer in the store. Ends early if the layer was removed. */
export function readLayer(layer: ArrivingLayer, files: LayerFiles, clock: Clock): ReadOffered {
  return async function* (fromByte, signal) {
    const pause = pauses(clock, signal)
    for (; ; yield* pause()) {
      const { hasBegun, isPulling } = layer
      await using file = hasBegun ? await openLayer(layer, files) : undefined
      if (file !== undefined) {
        yield* follow(file, layer, fromByte, pause)
        return
      }
      // An uncompressed layer is not kept as a file.
      if (hasBegun && layer.digest === layer.diffId && (await files.layers.get(layer.diffId)) !== undefined) {
        yield* skipping(fromByte, files.layers.tar(layer.diffId))
        return
      }
      if (!isPulling) return
    }
  }
}

async function openLayer({ digest, diffId }: ArrivingLayer, files: LayerFiles): Promise<FileHandle | undefined> {
  for (const path of files.downloadPaths(digest)) {
    const file = await openIfThere(path)
    if (file !== undefined) return file
  }
  const stored = await files.layers.get(diffId)
  return stored?.blob?.digest === digest ? openIfThere(files.layers.blobPath(diffId)) : undefined
}

/** Other failures end the connection, so that the receiver turns to the next source instead of waiting. */
async function openIfThere(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path, 'r')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

async function* follow(
  file: FileHandle,
  layer: ArrivingLayer,
  fromByte: number,
  pause: () => AsyncIterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  const buffer = Buffer.allocUnsafe(FRAME_BYTES)
  for (let at = fromByte; at < layer.size;) {
    const { isPulling } = layer
    const { bytesRead } = await file.read(buffer, 0, Math.min(FRAME_BYTES, layer.size - at), at)
    at += bytesRead
    if (bytesRead > 0) yield buffer.subarray(0, bytesRead)
    else if (isPulling) yield* pause()
    else return
  }
}

/** The stream without its first bytes. */
export async function* skipping(bytes: number, chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let left = bytes
  for await (const chunk of chunks) {
    if (chunk.length > left) yield chunk.subarray(left)
    left = Math.max(0, left - chunk.length)
  }
}

function pauses(clock: Clock, signal: AbortSignal): () => AsyncIterable<Uint8Array> {
  let count = 0
  return async function* () {
    if (count++ % PAUSES_UNTOLD === 0) yield new Uint8Array()
    await clock.sleep(CAUGHT_UP_MS, signal)
  }
}
