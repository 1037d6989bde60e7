import koffi, { type KoffiFunc } from 'koffi'
import type { Compressor } from '../../base/compressor.ts'
import { ShoalError } from '../../base/errors.ts'

const LEVEL = 3
/** Below this, handing a call to another thread takes longer than the call. */
const INLINE_BYTES_MAX = 32 * 1024

type Call = KoffiFunc<(...args: unknown[]) => number | bigint>

/**
 * Loads Zstandard from libzstd, which hosts have because apt and rpm depend on it. Node.js has Zstandard only from
 * 22.15 on, and the program `zstd` would cost a fork for each frame.
 */
export function loadZstd(): Compressor {
  // A Node.js with a Zstandard of its own exports it. Without `deep`, libzstd would call those functions instead of
  // its own, with structures of another version.
  const library = koffi.load('libzstd.so.1', { deep: true })
  // Errors are small negative numbers in a size_t.
  const compress: Call = library.func('intptr_t ZSTD_compress(void *, size_t, const void *, size_t, int)')
  const decompress: Call = library.func('intptr_t ZSTD_decompress(void *, size_t, const void *, size_t)')
  const bound: Call = library.func('size_t ZSTD_compressBound(size_t)')
  return {
    async compress(bytes) {
      const frame = Buffer.allocUnsafe(Number(bound(bytes.length)))
      const length = await callInlineOrInThread(compress, bytes.length, frame, frame.length, bytes, bytes.length, LEVEL)
      if (length < 0) throw new ShoalError('internal', 'unexpected-value', `libzstd failed with error ${-length}`)
      return frame.subarray(0, length)
    },
    decompress: async (frame, into) =>
      (await callInlineOrInThread(decompress, into.length, into, into.length, frame, frame.length)) === into.length,
  }
}

async function callInlineOrInThread(work: Call, bytes: number, ...args: unknown[]): Promise<number> {
  if (bytes <= INLINE_BYTES_MAX) return Number(work(...args))
  return new Promise((resolve, reject) => {
    work.async(...args, (error: Error | null, result: unknown) => {
      // Using `args` here keeps the buffers from being collected during the call.
      args.length = 0
      if (error === null) resolve(Number(result))
      else reject(error)
    })
  })
}
