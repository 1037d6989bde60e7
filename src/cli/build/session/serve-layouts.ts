import { createReadStream } from 'node:fs'
import { mkdir, mkdtemp, open, rename, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { BlobInfoRequest, BlobInfoResponse } from '../../../api/generated/buildkit/client.ts'
import type { WriteContentRequest, WriteContentResponse } from '../../../api/generated/buildkit/content.ts'
import { CONTENT_RPC } from '../../../api/generated/buildkit/methods.ts'
import { make } from '../../../api/codec/codec.ts'
import { rpcMethod } from '../../../api/codec/rpc-method.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { SocketCall, SocketServer } from '../../../platform/rpc/socket-server.ts'
import { createSha256 } from '../../../system/sha256.ts'
import type { OciLayout } from './oci-layout.ts'

const STORE_HEADER = 'buildkit-attachable-store-id'
const ACTION = { stat: 0, write: 1, commit: 2 } as const
const PIECE_BYTES = 512 * 1024
const BLOB_INFO = rpcMethod<BlobInfoRequest, BlobInfoResponse>(
  'containerd.services.content.v1.Content/Info',
  'unary',
  'BlobInfoRequest',
  'BlobInfoResponse',
)

/** An OCI layout that the daemon may access. `id` is the store id in its requests. */
export interface OfferedLayout {
  readonly id: string
  readonly layout: OciLayout
  readonly isWritable: boolean
}

/** Serves the blobs of the user's layouts, as containerd's content store does. */
export function serveLayouts(server: SocketServer, offered: readonly OfferedLayout[]): void {
  const layoutOf = (call: Pick<SocketCall<unknown, unknown>, 'header'>, isWriting = false): OciLayout => {
    const [wanted = ''] = call.header(STORE_HEADER)
    const found = offered.find(({ id, isWritable }) => id === wanted && (isWritable || !isWriting))
    if (found === undefined) throw new ShoalError('not-found', 'build-files-failed', `unknown store ${wanted}`)
    return found.layout
  }
  server.handleUnary(BLOB_INFO, async ({ digest }, call) => ({
    info: { digest, size: sizeOf(layoutOf(call), digest) },
  }))
  server.handle(CONTENT_RPC.read, async call => {
    for await (const { digest, offset: start, size } of call.requests) {
      const layout = layoutOf(call)
      const end = Math.min(sizeOf(layout, digest), size > 0 ? start + size : Infinity) - 1
      if (end < start) return
      let offset = start
      for await (const data of createReadStream(layout.pathOf(digest), { start, end, highWaterMark: PIECE_BYTES })) {
        call.send({ offset, data: data as Buffer })
        offset += (data as Buffer).length
        await call.ready()
      }
    }
  })
  server.handle(CONTENT_RPC.write, async call => {
    const layout = layoutOf(call, true)
    await mkdir(layout.folder, { recursive: true })
    const scratch = await mkdtemp(join(layout.folder, 'ingest-'))
    try {
      await writeBlob(call, layout, join(scratch, 'data'))
    } finally {
      await rm(scratch, { recursive: true, force: true })
    }
  })
}

function sizeOf(layout: OciLayout, digest: string): number {
  const size = layout.sizeOf(digest)
  if (size === undefined) throw new ShoalError('not-found', 'build-files-failed', `content ${digest}: not found`)
  return size
}

/** Receives a blob into a temporary file, responding to each request. Renames it once its digest is verified. */
async function writeBlob(
  call: SocketCall<WriteContentRequest, WriteContentResponse>,
  layout: OciLayout,
  path: string,
): Promise<void> {
  const file = await open(path, 'wx', 0o444)
  const hash = createSha256()
  let [written, digest] = [0, '']
  try {
    for await (const { action, expected, offset, total, data } of call.requests) {
      if (expected !== '' && expected !== digest && layout.sizeOf(expected) !== undefined)
        throw new ShoalError('already-exists', 'build-files-failed', `content ${expected}: already exists`)
      digest = expected || digest
      if (action !== ACTION.stat && offset !== written) throw refused(`write at ${offset} after ${written} bytes`)
      await file.writeFile(data)
      hash.update(data)
      written += data.length
      const found = action === ACTION.commit ? `sha256:${hash.digest('hex')}` : ''
      if (action === ACTION.commit) {
        if (digest !== '' && found !== digest) throw refused(`the blob ${digest} has the digest ${found}`)
        await mkdir(dirname(layout.pathOf(found)), { recursive: true })
        await rename(path, layout.pathOf(found))
        // Clean up before responding, because the CLI may exit right after the response.
        await rm(dirname(path), { recursive: true })
      }
      call.send(make('WriteContentResponse', { action, offset: written, total, digest: found }))
      if (action === ACTION.commit) return
    }
  } finally {
    await file.close()
  }
}

function refused(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'build-files-failed', message)
}
