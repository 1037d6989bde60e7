import type { StoreBuildRequest, StoreFolderRequest } from '../../../api/engine/pushed-image-json.ts'
import { ShoalError } from '../../../base/errors.ts'
import { admin, ADMIN, ruledRoute, scoped, type RuledRoute } from '../../../http/access/route-rules.ts'
import { list, object } from '../../../http/json/shape.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { empty, json, type Reply } from '../../../http/server/reply.ts'
import { type HostBuilds, DEPLOYER_BUILDS_PATH, SESSION_HEADERS } from '../node/host-builds.ts'
import { authorizeIfDeployer, parseStackName } from './deployer-uploads.ts'
import type { RemoteBuilders } from './remote-builders.ts'
import type { StackImages } from './stack-images.ts'

const PLATFORMS_MAX = 16
const STORE_BUILD_BODY = object({
  Name: 'string',
  Stack: 'string',
  Results: list(object({ Node: 'string', Image: 'string', Inputs: 'string' })),
  Fresh: 'boolean',
})
const STORE_FOLDER_BODY = object({ Name: 'string', Stack: 'string', Layer: 'string' })

/** Routes for building on cluster nodes, and for storing a stack's images. */
export function stackImageRoutes(
  images: StackImages,
  nodes: RemoteBuilders,
  builds: HostBuilds,
): readonly RuledRoute[] {
  const connect = async (path: string, request: ApiRequest): Promise<Reply> => {
    const { params, query, signal } = request
    const nodeId = params.id ?? ''
    const headers = Object.fromEntries(SESSION_HEADERS.map(name => [name, request.header(name) ?? '']))
    const stack = authorizeIfDeployer(request, query.text('stack'))?.stack
    if (stack === undefined) return nodes.connect(nodeId, path, headers, signal)
    if ((await images.deployerBuilder(nodeId, signal)).Self)
      return builds.acceptDeployer(stack, path, name => headers[name])
    return nodes.connect(nodeId, `${DEPLOYER_BUILDS_PATH}/${stack}${path}`, headers, signal)
  }
  return [
    ruledRoute('GET', '/swarm/builders', scoped(ADMIN), async request => {
      const all = await images.builders(request.signal)
      return json(scopeOf(request) === undefined ? all : all.map(node => ({ ...node, Confined: true })))
    }),
    ruledRoute('POST', '/swarm/builders/{id}/grpc', scoped(admin('builder connect')), each => connect('/grpc', each)),
    ruledRoute('POST', '/swarm/builders/{id}/session', scoped(ADMIN), each => connect('/session', each)),
    ruledRoute('POST', '/swarm/builds', scoped(admin('image store')), async request => {
      const body = await request.json<Partial<StoreBuildRequest>>(STORE_BUILD_BODY)
      const { Name = '', Fresh = false } = body
      const Stack = parseStackName(body.Stack)
      const deployer = authorizeIfDeployer(request, Stack)
      const Results = (body.Results ?? []).map(({ Node = '', Image = '', Inputs = '' }) => ({ Node, Image, Inputs }))
      if (Results.length === 0 || Results.length > PLATFORMS_MAX)
        throw new ShoalError('invalid-argument', 'bad-parameter', `an image has 1 to ${PLATFORMS_MAX} platforms`)
      return json(await images.storeBuild({ Name, Stack, Results, Fresh }, deployer, request.signal), 201)
    }),
    ruledRoute('POST', '/swarm/folders', scoped(admin('image store')), async request => {
      const body = await request.json<Partial<StoreFolderRequest>>(STORE_FOLDER_BODY)
      const { Name = '', Layer = '' } = body
      const Stack = parseStackName(body.Stack)
      const stored = await images.storeFolder(
        { Name, Stack, Layer },
        authorizeIfDeployer(request, Stack),
        request.signal,
      )
      return stored === undefined ? empty(204) : json(stored, 201)
    }),
  ]
}
