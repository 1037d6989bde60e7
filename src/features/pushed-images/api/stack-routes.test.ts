import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../../api/codec/codec.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import type { HostBuilds } from '../node/host-builds.ts'
import type { RemoteBuilders } from './remote-builders.ts'
import { StackImages, type StackImagesDeps } from './stack-images.ts'
import { stackImageRoutes } from './stack-routes.ts'

/** @returns the path that a deployer's connection is forwarded to */
async function connect(id: string): Promise<unknown> {
  const nodes = [
    { nodeId: 'new', capable: true, available: true },
    { nodeId: 'old', capable: false, available: true, labelled: true },
  ]
  const swarm = { manager: () => ({ unary: async () => make('ListImagesResponse', { nodes }) }) }
  const images = new StackImages({ swarm } as unknown as StackImagesDeps)
  const builders = { connect: (_id: string, path: string) => path } as unknown as RemoteBuilders
  const route = stackImageRoutes(images, builders, {} as HostBuilds).find(({ path }) => path.endsWith('/grpc'))
  const caller = { role: 'deployer', stacks: ['shop'] }
  const request = { caller, params: { id }, query: { text: () => 'shop' }, header: () => undefined }
  return route?.handler(request as unknown as ApiRequest)
}

test("a deployer's build goes to a path that only confining builders have, and never to an older node", async () => {
  assert.equal(await connect('new'), '/shoal/builder/stacks/shop/grpc')
  await assert.rejects(connect('old'), /only on nodes that are up and have Shoal 0\.2\.0 or later/)
})
