import { createWriteStream, readFileSync, type ReadStream } from 'node:fs'
import { access, constants, open, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { replaceFileFrom } from '../system/replace-file.ts'
import { withPath } from './file-error.ts'

/** Reads a file that the user has named. Error messages include its path. */
export function readNamedFile(path: string): Buffer {
  try {
    return readFileSync(path)
  } catch (error) {
    throw withPath(error, path)
  }
}

/** Opens a file for an upload. An unreadable file fails here, before the request starts. */
export async function openFile(path: string): Promise<ReadStream> {
  const file = await open(path).catch((error: unknown) => {
    throw withPath(error, path)
  })
  if ((await file.stat()).isDirectory()) {
    await file.close()
    throw folderError(path)
  }
  return file.createReadStream()
}

/** Checks that a path is writable, so that a command fails before a long download and not after it. */
export async function checkWritable(path: string): Promise<void> {
  const found = await stat(path).catch(() => undefined)
  if (found?.isDirectory() === true) throw folderError(path)
  if (found !== undefined) return
  await access(dirname(path), constants.W_OK).catch((error: unknown) => {
    throw withPath(Object.assign(error as Error, { syscall: 'open' }), path)
  })
}

function folderError(path: string): Error {
  return new Error(`${path} is a folder; name a file`)
}

/** Writes a file atomically: after an error, the old one is unchanged. Only the owner may read it. */
export async function writeAtomically(source: Readable, path: string, signal: AbortSignal): Promise<void> {
  const isFile = await stat(path).then(
    found => found.isFile(),
    () => true,
  )
  try {
    if (isFile) await replaceFileFrom(path, source, { sync: false, signal })
    // Devices and pipes are written directly.
    else await pipeline(source, createWriteStream(path), { signal })
  } catch (error) {
    source.destroy()
    throw withPath(error, path)
  }
}
