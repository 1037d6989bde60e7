import { Readable } from 'node:stream'
import type { ImageStore } from '../../../../agent/engine/image/image-store.ts'
import { ShoalError } from '../../../base/errors.ts'
import { buildRoutes } from '../../../http/routes/build.ts'
import { json } from '../../../http/server/reply.ts'
import { route, type Route } from '../../../http/server/route.ts'
import { readStack } from '../api/deployer-of.ts'
import type { HostBuilds } from './host-builds.ts'

/** The two connections of BuildKit's API. */
export const BUILD_CONNECTIONS: readonly string[] = ['/grpc', '/session']
export const BUILD_PROTOCOL = 'h2c'
/** The session's id, and the client's name for its folder. */
export const SESSION_HEADERS: readonly string[] = ['x-docker-expose-session-uuid', 'x-docker-expose-session-sharedkey']
export const NODE_BLOBS = '/shoal/builder/blobs'
/** Deployers' builds have paths of their own, which a node refuses if it cannot confine them. */
export const NODE_STACKS = '/shoal/builder/stacks'

/** The routes by which a manager builds on this node, and takes the result. */
export function nodeBuildRoutes(builds: HostBuilds, images: ImageStore, guard: () => void): readonly Route[] {
  const blobs = route('GET', `${NODE_BLOBS}/{digest}`, async ({ params }) => ({
    kind: 'stream',
    contentType: 'application/octet-stream',
    stream: Readable.from(await engineBlob(images, params.digest ?? ''), { objectMode: false }),
  }))
  const connections = buildRoutes(builds.backend).filter(({ path }) => BUILD_CONNECTIONS.includes(path))
  const confined = BUILD_CONNECTIONS.map(path =>
    route('POST', `${NODE_STACKS}/{stack}${path}`, request =>
      builds.confine(readStack(request.params.stack), path, name => request.header(name)),
    ),
  )
  const result = route('GET', `${NODE_STACKS}/{stack}/results/{id}`, ({ params }) =>
    json(builds.hasBuilt(readStack(params.stack), params.id ?? '')),
  )
  return [...connections, ...confined, result, blobs].map(each => ({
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
