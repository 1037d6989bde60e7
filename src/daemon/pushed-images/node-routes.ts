import { Readable } from 'node:stream'
import type { ImageStore } from '../../../agent/engine/image/image-store.ts'
import { ShoalError } from '../../base/errors.ts'
import { buildRoutes, type BuildBackend } from '../../http/routes/build.ts'
import { route, type Route } from '../../http/server/route.ts'

/** The two connections of BuildKit's API. */
export const BUILD_CONNECTIONS: readonly string[] = ['/grpc', '/session']
export const NODE_BLOBS = '/shoal/builder/blobs'

/** The routes by which a manager builds on this node, and takes the result. */
export function nodeBuildRoutes(builder: BuildBackend, images: ImageStore, guard: () => void): readonly Route[] {
  const blobs = route('GET', `${NODE_BLOBS}/{digest}`, async ({ params }) => ({
    kind: 'stream',
    contentType: 'application/octet-stream',
    stream: Readable.from(await engineBlob(images, params.digest ?? ''), { objectMode: false }),
  }))
  return [...buildRoutes(builder).filter(({ path }) => BUILD_CONNECTIONS.includes(path)), blobs].map(each => ({
    ...each,
    handler: request => {
      guard()
      return each.handler(request)
    },
  }))
}

/**
 * The configuration of an image of this engine, or a layer as a tar, which fails at its end if it is damaged.
 * @throws ShoalError `no-such-blob` (not-found)
 */
export async function engineBlob(images: ImageStore, digest: string): Promise<AsyncIterable<Uint8Array>> {
  if (/^sha256:[0-9a-f]{64}$/.test(digest)) {
    if (images.find(digest)?.id === digest) return Readable.from([await images.configBytes(digest)])
    if ((await images.layers.get(digest)) !== undefined) return images.layers.tar(digest)
  }
  throw new ShoalError('not-found', 'no-such-blob', 'the image was removed after its build; build it again')
}
