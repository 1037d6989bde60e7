import type { StoreBuildRequest, StoreFolderRequest } from '../../api/engine/pushed-image-json.ts'
import { ShoalError } from '../../base/errors.ts'
import { admin, ADMIN, ruledRoute, type RuledRoute } from '../../http/access/route-rules.ts'
import { list, object } from '../../http/json/shape.ts'
import type { ApiRequest } from '../../http/server/api-request.ts'
import { empty, json } from '../../http/server/reply.ts'
import type { BuilderNodes } from './builder-nodes.ts'
import type { StackImages } from './stack-images.ts'

const PLATFORMS_MAX = 16
const STACK_NAME = /^[\w.-]{1,255}$/
const SESSION_HEADERS = ['x-docker-expose-session-uuid', 'x-docker-expose-session-sharedkey']
const STORE_BUILD = object({
  Name: 'string',
  Stack: 'string',
  Results: list(object({ Node: 'string', Image: 'string', Inputs: 'string' })),
  Fresh: 'boolean',
})
const STORE_FOLDER = object({ Name: 'string', Stack: 'string', Layer: 'string' })

/** Builds in the cluster, and the images of stacks. */
export function stackImageRoutes(images: StackImages, nodes: BuilderNodes): readonly RuledRoute[] {
  const connect = (path: string) => (request: ApiRequest) => {
    const headers = Object.fromEntries(SESSION_HEADERS.map(name => [name, request.header(name) ?? '']))
    return nodes.connect(request.params.id ?? '', path, headers, request.signal)
  }
  return [
    ruledRoute('GET', '/swarm/builders', ADMIN, async ({ signal }) => json(await images.builders(signal))),
    ruledRoute('POST', '/swarm/builders/{id}/grpc', admin('builder connect'), connect('/grpc')),
    ruledRoute('POST', '/swarm/builders/{id}/session', ADMIN, connect('/session')),
    ruledRoute('POST', '/swarm/builds', admin('image store'), async request => {
      const body = await request.json<Partial<StoreBuildRequest>>(STORE_BUILD)
      const { Name = '', Fresh = false } = body
      const Results = (body.Results ?? []).map(({ Node = '', Image = '', Inputs = '' }) => ({ Node, Image, Inputs }))
      if (Results.length === 0 || Results.length > PLATFORMS_MAX)
        throw new ShoalError('invalid-argument', 'bad-parameter', `an image has 1 to ${PLATFORMS_MAX} platforms`)
      return json(await images.storeBuild({ Name, Stack: stackOf(body), Results, Fresh }, request.signal), 201)
    }),
    ruledRoute('POST', '/swarm/folders', admin('image store'), async request => {
      const body = await request.json<Partial<StoreFolderRequest>>(STORE_FOLDER)
      const { Name = '', Layer = '' } = body
      const stored = await images.storeFolder({ Name, Stack: stackOf(body), Layer }, request.signal)
      return stored === undefined ? empty(204) : json(stored, 201)
    }),
  ]
}

function stackOf({ Stack = '' }: { readonly Stack?: string }): string {
  if (STACK_NAME.test(Stack)) return Stack
  throw new ShoalError('invalid-argument', 'bad-parameter', 'Stack must be the name of a stack')
}
