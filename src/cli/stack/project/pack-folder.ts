import { createReadStream } from 'node:fs'
import { posix } from 'node:path'
import type { Readable } from 'node:stream'
import { ShoalError } from '../../../base/errors.ts'
import type { ShippedFolder } from '../../../compose/project/ship-mounts.ts'
import { createSha256 } from '../../../system/sha256.ts'
import { packTar } from '../../../system/tar.ts'

const KEY_LENGTH = 24

/** The archive of a mounted folder or file, which has the name `top` in it. */
export function packFolder({ entries }: Pick<ShippedFolder, 'entries'>, top: string): Readable {
  return packTar(async tar => {
    for (const { name, path, target, mtimeMs, ...rest } of entries) {
      const header = { ...rest, name: posix.join(top, name), mtime: new Date(mtimeMs) }
      if (path === undefined) await tar.add({ ...header, ...(target !== undefined && { linkname: target }) })
      else
        await tar.addStream(header, createReadStream(path)).catch((cause: unknown) => {
          throw filesChanged(path, cause)
        })
    }
  })
}

/** Differs with names, contents, modes and links, but not with times. */
export async function contentKey({ entries }: ShippedFolder, signal: AbortSignal): Promise<string> {
  const hash = createSha256()
  const timeless = entries.map(entry => ({ ...entry, mtimeMs: 0 }))
  for await (const chunk of packFolder({ entries: timeless }, 'files') as AsyncIterable<Uint8Array>) {
    signal.throwIfAborted()
    hash.update(chunk)
  }
  return hash.digest('hex').slice(0, KEY_LENGTH)
}

export function filesChanged(what: string, cause?: unknown): ShoalError {
  return new ShoalError('conflict', 'files-changed', `${what} changed during the deployment; try again`, { cause })
}
