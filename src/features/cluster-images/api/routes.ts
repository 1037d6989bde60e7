import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import type {
  BlobList,
  PushedImageJson,
  PushImageRequest,
  PushImageResponse,
} from '../../../api/engine/pushed-image-json.ts'
import { isInScope } from '../../../api/swarm/stack-scope.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { admin, ADMIN, ruledRoute, scoped, type RuledRoute } from '../../../http/access/route-rules.ts'
import { object, STRINGS } from '../../../http/json/shape.ts'
import type { DescribeImage } from '../../../http/routes/distribution.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { empty, json } from '../../../http/server/reply.ts'
import type { Deployer } from './deployer-blobs.ts'
import { deployerOf } from './deployer-of.ts'

/** Limit for one request: an image has at most 125 layers. */
const DIGESTS_MAX = 256
const INFLATE_CHUNK_BYTES = 256 * 1024
const BLOB_LIST = object({ Digests: STRINGS })
const PUSH_IMAGE = object({ Name: 'string', Config: 'string' })

/** Shoal extension: images that are pushed to the swarm instead of a registry. */
export interface PushedImagesBackend {
  list(signal: AbortSignal): Promise<readonly PushedImageJson[]>
  /** Undefined if no image was pushed under that name, or this host is no manager. */
  readonly describe: DescribeImage
  /** The blobs that a client has to send. The others are kept for its push. */
  findMissing(digests: readonly string[], signal: AbortSignal): Promise<readonly string[]>
  putBlob(digest: string, content: AsyncIterable<Uint8Array>): Promise<void>
  /** The blob counts as the stack's, and against the deployer's share of the disk. */
  putDeployerBlob(
    deployer: Deployer,
    digest: string,
    content: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void>
  record(request: PushImageRequest, signal: AbortSignal): Promise<PushImageResponse>
  /** @returns the removed versions, as "name:tag@digest" */
  remove(reference: string, force: boolean, signal: AbortSignal): Promise<readonly string[]>
}

export function pushedImageRoutes(backend: PushedImagesBackend): readonly RuledRoute[] {
  return [
    ruledRoute('GET', '/swarm/images', scoped(ADMIN), async request => {
      const [scope, all] = [scopeOf(request), await backend.list(request.signal)]
      return json(all.filter(({ Stack }) => scope === undefined || Stack === undefined || isInScope(scope, Stack)))
    }),
    ruledRoute('POST', '/swarm/images', admin('machine push'), async request => {
      const { Name = '', Config = '' } = await request.json<Partial<PushImageRequest>>(PUSH_IMAGE)
      return json(await backend.record({ Name, Config }, request.signal), 201)
    }),
    ruledRoute('DELETE', '/swarm/images/{name...}', admin('machine rmi'), async ({ params, query, signal }) =>
      json({ Removed: await backend.remove(params.name ?? '', query.flag('force'), signal) }),
    ),
    // Steps of a push, which takes effect, and is recorded, with POST /swarm/images.
    ruledRoute('POST', '/swarm/blobs/missing', ADMIN, async request => {
      const { Digests = [] } = await request.json<Partial<BlobList>>(BLOB_LIST)
      if (Digests.length > DIGESTS_MAX)
        throw new ShoalError('invalid-argument', 'bad-parameter', `ask for at most ${DIGESTS_MAX} digests at once`)
      return json({ Digests: await backend.findMissing(Digests, request.signal) } satisfies BlobList)
    }),
    ruledRoute('PUT', '/swarm/blobs/{digest}', scoped(ADMIN), async request => {
      const { params, query, body, signal } = request
      const [digest, deployer] = [params.digest ?? '', deployerOf(request, query.text('stack'))]
      const content = request.header('content-encoding') === 'gzip' ? inflated(body) : body
      if (deployer === undefined) await backend.putBlob(digest, content)
      else await backend.putDeployerBlob(deployer, digest, content, signal)
      return empty(201)
    }),
  ]
}

async function* inflated(body: Readable): AsyncIterable<Uint8Array> {
  const gunzip = createGunzip({ chunkSize: INFLATE_CHUNK_BYTES })
  // A failure destroys `gunzip`, and is thrown by its reader.
  pipeline(body, gunzip).catch(() => undefined)
  try {
    yield* gunzip
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'blob-mismatch', `cannot decompress the blob: ${messageOf(cause)}`, {
      cause,
    })
  }
}
