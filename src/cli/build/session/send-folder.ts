import { messageOf, ShoalError } from '../../../base/errors.ts'
import { PACKET, type FileCall } from './file-packets.ts'
import type { ListedFile, OfferedFolder } from './offered-folder.ts'

/** The listing yields to the event loop after this many entries, so that the daemon's requests are served. */
const ENTRIES_PER_TURN = 500

/** Sends the daemon the listing of an offered folder, and the contents of the files that it requests. */
export async function sendFolder(call: FileCall, folders: ReadonlyMap<string, OfferedFolder>): Promise<void> {
  const [name = ''] = headerOf(call, 'dir-name')
  const folder = folders.get(name)
  if (folder === undefined)
    throw new ShoalError('not-found', 'build-files-failed', `no access allowed to dir ${JSON.stringify(name)}`)
  const readers: ListedFile['read'][] = []
  try {
    const files = folder({
      includes: headerOf(call, 'include-patterns'),
      excludes: headerOf(call, 'exclude-patterns'),
      follows: headerOf(call, 'followpaths'),
    })
    await Promise.all([sendList(call, files, readers), sendContents(call, readers)])
    call.send({ type: PACKET.end })
  } catch (error) {
    call.send({ type: PACKET.error, data: Buffer.from(messageOf(error)) })
    throw error
  }
}

/** @param readers receives each listed file's reader; the index is the file's id */
async function sendList(
  call: FileCall,
  files: Iterable<ListedFile | undefined>,
  readers: ListedFile['read'][],
): Promise<void> {
  let entries = 0
  for (const file of files) {
    if (file !== undefined) {
      readers.push(file.read)
      call.send({ type: PACKET.stat, stat: file.stat })
    }
    if (++entries % ENTRIES_PER_TURN !== 0) continue
    await new Promise(resolve => setImmediate(resolve))
    await call.ready()
  }
  call.send({ type: PACKET.stat })
}

async function sendContents(call: FileCall, readers: readonly ListedFile['read'][]): Promise<void> {
  for await (const { type, id, data: text } of call.requests) {
    if (type === PACKET.end) return
    if (type === PACKET.error) throw failed(`error from receiver: ${Buffer.from(text).toString()}`)
    const read = readers[id]
    if (type !== PACKET.request || read === undefined) throw failed(`invalid file id ${id}`)
    for (const data of read()) {
      call.send({ type: PACKET.data, id, data })
      await call.ready()
    }
    call.send({ type: PACKET.data, id })
  }
}

/** Reads a header. Non-ASCII values are URL-encoded, which the header `NAME-encoded` signals. */
function headerOf(call: FileCall, name: string): readonly string[] {
  const values = call.header(name)
  if (call.header(`${name}-encoded`).length === 0) return values
  return values.map(value => decodeURIComponent(value.replaceAll('+', ' ')))
}

function failed(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'build-files-failed', message)
}
