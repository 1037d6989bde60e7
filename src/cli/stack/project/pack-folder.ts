import { createReadStream } from 'node:fs'
import { posix } from 'node:path'
import type { Readable } from 'node:stream'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { TOP_ENTRY, type ShippedFolder } from '../../../compose/project/ship-mounts.ts'
import { packTar } from '../../../system/tar.ts'

/** The archive of a mounted folder or file. The same content gives the same bytes, on any computer. */
export function packFolder({ entries }: ShippedFolder, mtime = new Date(0)): Readable {
  return packTar(async tar => {
    for (const { name, path, target, ...rest } of entries) {
      const header = { ...rest, name: posix.join(TOP_ENTRY, name), mtime, ...(target && { linkname: target }) }
      if (path === undefined || rest.size === 0) await tar.add(header)
      else
        await tar.addStream(header, createReadStream(path)).catch((error: unknown) => {
          const message = `${path} has changed while it was sent (${messageOf(error)}); try again`
          throw new ShoalError('failed-precondition', 'bad-stack-file', message)
        })
    }
  })
}
