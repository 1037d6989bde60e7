import { Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import type { KernelProcesses } from '../../kernel/kernel.ts'
import { peekStream } from './peek-stream.ts'

export const MAGIC_BYTES = 6
/** Each piece of zlib's output is a round through libuv's pool; its default is 16 KiB. */
const INFLATED_BYTES = 1 << 18
/** Compression formats besides gzip: their first bytes in hexadecimal, and the tool that decompresses them. */
const TOOLS: readonly (readonly [magic: RegExp, argv: readonly string[]])[] = [
  [/^fd377a585a00/, ['xz', '-dc']],
  [/^425a68/, ['bzip2', '-dc']],
  // A frame, or a skippable frame before it, as pzstd writes (RFC 8878, 3.1.2).
  // Windows of up to 512 MiB are read, as by dockerd; agent/trees/follow.c says the same.
  [/^(28b52ffd|5.2a4d18)/, ['zstd', '-dc', '--long=29']],
]

/** Decompresses a stream (gzip, bzip2, xz, zstd or none). Detects the format by its first bytes. */
export async function* decompress(
  source: AsyncIterable<Uint8Array>,
  processes: Pick<KernelProcesses, 'filter'>,
): AsyncIterable<Uint8Array> {
  yield* await decompressed(source, processes)
}

/** The same. An uncompressed stream is given back as it is. */
export async function decompressed(
  source: AsyncIterable<Uint8Array>,
  processes: Pick<KernelProcesses, 'filter'>,
): Promise<AsyncIterable<Uint8Array>> {
  const { head, source: whole } = await peekStream(source, MAGIC_BYTES - 1)
  return isCompressed(head) ? unpacked(head, whole, processes) : whole
}

async function* unpacked(
  head: Buffer,
  whole: AsyncIterable<Uint8Array>,
  processes: Pick<KernelProcesses, 'filter'>,
): AsyncIterable<Uint8Array> {
  const magic = magicOf(head)
  const tool = TOOLS.find(([start]) => start.test(magic))
  if (tool !== undefined) {
    yield* processes.filter(tool[1], whole)
    return
  }
  const input = Readable.from(whole, { objectMode: false })
  const output = createGunzip({ chunkSize: INFLATED_BYTES })
  input.once('error', error => output.destroy(error))
  try {
    yield* input.pipe(output) as AsyncIterable<Uint8Array>
  } finally {
    input.destroy()
    output.destroy()
  }
}

/**
 * The program whose option -dc decompresses a stream that begins so; undefined if the host has none. For gzip that is
 * ISA-L's, which takes half the time of zlib. GNU's takes twice that time.
 */
export function findDecompressor(head: Buffer, processes: Pick<KernelProcesses, 'findProgram'>): string | undefined {
  const magic = magicOf(head)
  const name = magic.startsWith('1f8b') ? 'igzip' : TOOLS.find(([start]) => start.test(magic))?.[1][0]
  return name === undefined ? undefined : processes.findProgram(name)
}

/** Whether a stream that begins so would be decompressed. */
export function isCompressed(head: Buffer): boolean {
  const magic = magicOf(head)
  return magic.startsWith('1f8b') || TOOLS.some(([start]) => start.test(magic))
}

function magicOf(head: Buffer): string {
  return head.subarray(0, MAGIC_BYTES).toString('hex')
}
