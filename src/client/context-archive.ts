import type { Readable } from 'node:stream'
import { messageOf, ShoalError } from '../base/errors.ts'
import { createTarParser, packTar } from '../system/tar.ts'
import type { StoredContext, TlsFiles } from './context-store.ts'

/** Size limit: certificates are small. */
const ARCHIVE_BYTES_MAX = 10 * 1024 * 1024
const BLOCK_BYTES = 512
const TLS_FILE = /^tls\/docker\/(ca|cert|key)\.pem$/

/** Packs a context into the docker CLI's tar format. */
export async function packContext(stored: StoredContext, tls: TlsFiles): Promise<Buffer> {
  const mtime = new Date(0)
  const archive = packTar(async tar => {
    await tar.add({ name: 'meta.json', mode: 0o644, mtime }, JSON.stringify(stored))
    await tar.add({ name: 'tls', type: 'directory', mode: 0o700, mtime })
    const files = Object.entries(tls)
    if (files.length > 0) await tar.add({ name: 'tls/docker', type: 'directory', mode: 0o700, mtime })
    for (const [name, data] of files) await tar.add({ name: `tls/docker/${name}`, mode: 0o600, mtime }, data)
  })
  return collect(archive)
}

/** @throws ShoalError `bad-context-archive` */
export async function readArchive(
  source: Readable,
): Promise<{ readonly stored: StoredContext; readonly tls: TlsFiles }> {
  const data = await collect(source)
  if (data.subarray(0, 2).toString() === 'PK')
    throw damaged('it is a zip archive; unpack it, and make a tar archive of its meta.json and tls folder')
  const files = new Map<string, Buffer>()
  const tar = createTarParser()
  // Pad the archive with zeros: the docker CLI omits the last file's padding and the end-of-archive blocks.
  tar.end(Buffer.concat([data, Buffer.alloc(3 * BLOCK_BYTES - (data.length % BLOCK_BYTES))]))
  try {
    for await (const entry of tar) files.set(entry.header.name.replace(/^\.\//, ''), await collect(entry))
    const meta = files.get('meta.json')
    if (meta === undefined) throw damaged('it has no meta.json')
    const tls = [...files].flatMap(([name, content]) => (TLS_FILE.test(name) ? [[name.slice(11), content]] : []))
    return { stored: JSON.parse(meta.toString()) as StoredContext, tls: Object.fromEntries(tls) as TlsFiles }
  } catch (error) {
    throw error instanceof ShoalError ? error : damaged(messageOf(error))
  }
}

async function collect(source: AsyncIterable<unknown>): Promise<Buffer> {
  const chunks: Buffer[] = []
  let length = 0
  for await (const chunk of source) {
    chunks.push(chunk as Buffer)
    length += (chunk as Buffer).length
    if (length > ARCHIVE_BYTES_MAX) throw damaged('it is too large')
  }
  return Buffer.concat(chunks)
}

function damaged(reason: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-context-archive', `this is no exported context: ${reason}`)
}
