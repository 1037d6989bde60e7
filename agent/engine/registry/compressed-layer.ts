import { createReadStream, createWriteStream } from 'node:fs'
import { rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable, Transform, type Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { createSha256 } from '../../../src/system/sha256.ts'
import type { KernelProcesses } from '../../kernel/kernel.ts'
import type { LayerStore } from '../image/layer-store.ts'

/** A layer as a gzip file for a push. Dispose removes a temporary file. */
export interface CompressedLayer extends AsyncDisposable {
  readonly path: string
  readonly digest: string
  readonly sizeBytes: number
}

/** Reuses a layer's original compressed blob, to keep its digest. Other layers are compressed now. */
export async function compressedLayer(
  layers: LayerStore,
  diffId: string,
  signal: AbortSignal,
): Promise<CompressedLayer> {
  if ((await layers.compression(diffId)) === 'gzip') {
    const path = layers.blobPath(diffId)
    const hash = createSha256()
    for await (const chunk of createReadStream(path, { highWaterMark: 1 << 18, signal })) hash.update(chunk as Buffer)
    return {
      path,
      digest: `sha256:${hash.digest('hex')}`,
      sizeBytes: (await stat(path)).size,
      [Symbol.asyncDispose]: async () => undefined,
    }
  }
  return writeLayer(layers, pipe => pipeline(layers.tar(diffId), createGzip(), ...pipe, { signal }))
}

/** A layer in another form than a push gives it. zstd is a program. @throws `tool-failed` */
export function recompressedLayer(
  layers: LayerStore,
  diffId: string,
  how: {
    readonly type: 'gzip' | 'zstd' | 'uncompressed'
    readonly level: number | undefined
    readonly processes: Pick<KernelProcesses, 'filter'>
  },
  signal: AbortSignal,
): Promise<CompressedLayer> {
  const { type, level, processes } = how
  return writeLayer(layers, pipe => {
    const tar = layers.tar(diffId)
    if (type === 'gzip') return pipeline(tar, createGzip({ level }), ...pipe, { signal })
    const zstd = ['zstd', '-q', '-c', ...(level === undefined ? [] : ['--ultra', `-${level}`])]
    return pipeline(Readable.from(type === 'zstd' ? processes.filter(zstd, tar) : tar), ...pipe, { signal })
  })
}

/** Writes what `run` sends through the given streams to a temporary file. */
async function writeLayer(
  layers: LayerStore,
  run: (pipe: readonly [Transform, Writable]) => Promise<void>,
): Promise<CompressedLayer> {
  const directory = await layers.temporaryDirectory()
  const dispose = async (): Promise<void> => {
    await rm(directory, { recursive: true, force: true })
  }
  try {
    const path = join(directory, 'layer')
    const hash = createSha256()
    let sizeBytes = 0
    const meter = new Transform({
      transform(chunk: Buffer, _encoding, done) {
        hash.update(chunk)
        sizeBytes += chunk.length
        done(null, chunk)
      },
    })
    await run([meter, createWriteStream(path)])
    return { path, digest: `sha256:${hash.digest('hex')}`, sizeBytes, [Symbol.asyncDispose]: dispose }
  } catch (error) {
    await dispose()
    throw error
  }
}
