import { createReadStream } from 'node:fs'
import { sha256Digest } from '../../../src/system/sha256.ts'
import type { BuilderParts } from '../../engine/builder-parts.ts'
import { compressedLayer, recompressedLayer, type CompressedLayer } from '../../engine/registry/compressed-layer.ts'
import { badOption, integerOf, switchOf, type OptionTable } from '../buildkit/control/option-table.ts'

const READ_BYTES = 1 << 18
const LEVEL_MAX = { gzip: 9, zstd: 22, uncompressed: Infinity } as const

export const COMPRESSION_OPTIONS: OptionTable = {
  compression: Object.keys(LEVEL_MAX),
  'compression-level': 'integer',
  'force-compression': 'switch',
}

export interface Compression {
  readonly type: keyof typeof LEVEL_MAX
  readonly level: number | undefined
  /** Recompresses even layers that arrived compressed, which otherwise keep their digests. */
  readonly isForced: boolean
}

export interface Descriptor {
  readonly mediaType: string
  readonly digest: string
  readonly size: number
  readonly annotations?: Readonly<Record<string, string>>
}
export interface Blob {
  readonly descriptor: Pick<Descriptor, 'digest' | 'size'>
  readonly read: () => AsyncIterable<Uint8Array>
}
/** A configuration, manifest or the like. */
export interface Document extends Blob {
  readonly descriptor: Descriptor
  readonly bytes: Buffer
}
/** A layer as a registry or an archive has it. */
export interface PackedLayer {
  readonly digest: string
  readonly sizeBytes: number
  readonly compression: Compression['type']
}

type LayerDeps = Pick<BuilderParts, 'store' | 'kernel'>

/** @param attrs checked against COMPRESSION_OPTIONS. @throws `bad-parameter` (invalid-argument) */
export function readCompression(attrs: Readonly<Record<string, string>>): Compression {
  const type = (attrs['compression'] || 'gzip') as Compression['type']
  const level = integerOf(attrs['compression-level'])
  if (level !== undefined && (level < 0 || level > LEVEL_MAX[type]))
    throw badOption('compression-level', String(level), `0 to ${LEVEL_MAX[type]} for ${type}`)
  return { type, level, isForced: switchOf(attrs['force-compression']) ?? false }
}

/** Whether the layer is exported as the same gzip blob that `docker push` would send. */
export async function usesDefaultCompression(
  diffId: string,
  { type, level, isForced }: Compression,
  { store }: LayerDeps,
): Promise<boolean> {
  return (type === 'gzip' && level === undefined) || (!isForced && (await store.layers.compression(diffId)) === 'gzip')
}

/** Opens a layer in the requested compression. Dispose removes any temporary file. */
export async function openLayer(
  diffId: string,
  compression: Compression,
  deps: LayerDeps,
  signal: AbortSignal,
): Promise<CompressedLayer & PackedLayer> {
  const { store, kernel } = deps
  if (await usesDefaultCompression(diffId, compression, deps))
    return { ...(await compressedLayer(store.layers, diffId, signal)), compression: 'gzip' }
  const layer = await recompressedLayer(store.layers, diffId, { ...compression, processes: kernel.processes }, signal)
  return { ...layer, compression: compression.type }
}

/**
 * Opens each layer as a file in the requested compression. `packed` is keyed by diff id. Dispose removes any temporary
 * files.
 */
export async function openLayers(
  diffIds: readonly string[],
  compression: Compression,
  deps: LayerDeps,
  signal: AbortSignal,
): Promise<AsyncDisposable & { readonly packed: ReadonlyMap<string, PackedLayer>; readonly blobs: readonly Blob[] }> {
  const packed = new Map<string, CompressedLayer & PackedLayer>()
  const dispose = async (): Promise<void> => {
    for (const layer of packed.values()) await layer[Symbol.asyncDispose]()
  }
  try {
    for (const diffId of new Set(diffIds)) packed.set(diffId, await openLayer(diffId, compression, deps, signal))
  } catch (error) {
    await dispose()
    throw error
  }
  const blobs = [...packed.values()].map(({ digest, sizeBytes, path }) => ({
    descriptor: { digest, size: sizeBytes },
    read: () => createReadStream(path, { highWaterMark: READ_BYTES }) as AsyncIterable<Uint8Array>,
  }))
  return { packed, blobs, [Symbol.asyncDispose]: dispose }
}

export function documentOf(bytes: Buffer, mediaType: string): Document {
  const read = async function* (): AsyncIterable<Uint8Array> {
    yield bytes
  }
  return { descriptor: { mediaType, digest: sha256Digest(bytes), size: bytes.length }, bytes, read }
}

export function jsonDocument(value: unknown, mediaType: string): Document {
  return documentOf(Buffer.from(JSON.stringify(value, null, 2)), mediaType)
}
