import { closeSync, openSync, writeSync } from 'node:fs'
import type { KernelProcesses } from '../../kernel/kernel.ts'
import { LARGE_FILE_BYTES, transferFailed, type VolumeFacts } from './source.ts'

type Runner = Pick<KernelProcesses, 'run'>

const BLOCK_BYTES = 512
/** Less may be the rounding or inline data of a file system. */
const HOLE_BYTES_MIN = 8_192

export async function measureTree(
  processes: Runner,
  folder: string,
  signal: AbortSignal,
): Promise<Omit<VolumeFacts, 'labels'>> {
  let [bytes, files, largeFiles, holeBytes, rest] = [0, 0, 0, 0, '']
  await find(processes, [folder, '-type', 'f', '-printf', '%b %s %n\\n'], signal, chunk => {
    const lines = (rest + Buffer.from(chunk).toString('latin1')).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) {
      const [blocks = 0, size = 0, links = 1] = line.split(' ').map(Number)
      files++
      if (size >= LARGE_FILE_BYTES) largeFiles++
      bytes += (blocks * BLOCK_BYTES) / Math.max(links, 1)
      if (size - blocks * BLOCK_BYTES >= HOLE_BYTES_MIN) holeBytes += size - blocks * BLOCK_BYTES
    }
  })
  return { bytes: Math.round(bytes), files, largeFiles, holeBytes }
}

/** The test of `find` for files whose ctime is later. */
export function changedSince(sinceMs: number): readonly string[] {
  return ['-newerct', `@${(Math.max(sinceMs, 0) / 1000).toFixed(3)}`]
}

export const IS_LARGE: readonly string[] = ['-size', `+${LARGE_FILE_BYTES - 1}c`]

/** Writes a list as of Source.changes() to a file. Paths begin with ./ because rsync takes # and ; for comments. */
export async function listFiles(
  processes: Runner,
  { folder, test, file }: { readonly folder: string; readonly test: readonly string[]; readonly file: string },
  signal: AbortSignal,
): Promise<void> {
  const fd = openSync(file, 'w', 0o600)
  let failure: unknown
  try {
    await find(processes, [folder, '-type', 'f', ...test, '-printf', './%P\\0'], signal, chunk => {
      try {
        for (let at = 0; failure === undefined && at < chunk.length;) at += writeSync(fd, chunk, at)
      } catch (error) {
        failure = error
      }
    })
  } finally {
    closeSync(fd)
  }
  if (failure !== undefined) throw transferFailed(`cannot write the list of changed files to ${file}`, failure)
}

async function find(
  processes: Runner,
  args: readonly string[],
  signal: AbortSignal,
  onStdout: (chunk: Uint8Array) => void,
): Promise<void> {
  const { code, stderr } = await processes.run(['find', ...args], { signal, onStdout })
  const lines = stderr.toString().split('\n')
  // Files of a running service come and go during the scan.
  const error = lines.find(line => line !== '' && !/No such file or directory$|Not a directory$/.test(line))
  if (code !== 0 && (error !== undefined || lines.length === 1))
    throw transferFailed(`cannot read the volume: ${error ?? `find ended with ${code}`}`)
}
