import { createReadStream } from 'node:fs'
import type { KernelProcesses } from '../../kernel/kernel.ts'
import { pathOf } from '../../engine/files/file-name.ts'
import { decompress } from '../../engine/files/decompress.ts'

const BLOCK = 512
const CHECKSUM_AT = 148
const CHECKSUM_BYTES = 8

/** Whether a file is a tar archive, compressed or not. Checks the checksum in its first header, not its name. */
export async function isArchive(path: string, processes: Pick<KernelProcesses, 'filter'>): Promise<boolean> {
  const head: Uint8Array[] = []
  let bytes = 0
  try {
    for await (const chunk of decompress(createReadStream(pathOf(path)), processes)) {
      head.push(chunk)
      bytes += chunk.length
      if (bytes >= BLOCK) break
    }
  } catch {
    // The magic bytes matched, but the file does not decompress.
    return false
  }
  return isTarHeader(Buffer.concat(head).subarray(0, BLOCK))
}

function isTarHeader(block: Buffer): boolean {
  if (block.length < BLOCK) return false
  const said = Number.parseInt(
    block
      .subarray(CHECKSUM_AT, CHECKSUM_AT + CHECKSUM_BYTES)
      .toString('latin1')
      .replace(/\0.*$/s, '')
      .trim(),
    8,
  )
  const sum = block.reduce(
    (total, byte, at) => total + (at >= CHECKSUM_AT && at < CHECKSUM_AT + CHECKSUM_BYTES ? 0x20 : byte),
    0,
  )
  return said === sum && sum !== CHECKSUM_BYTES * 0x20
}
