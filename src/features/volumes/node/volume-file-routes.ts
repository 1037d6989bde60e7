/**
 * Routes that access a volume's files: on the manager, and on the node to which the manager forwards the request. Every
 * daemon loads this file, so it must not import the rest of this folder, which only cluster nodes need.
 */
import type { LocalEngine } from '../../../../agent/engine/local-engine.ts'
import { DATA_FOLDER_LABEL, STACK_LABEL } from '../../../api/swarm/stack.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { FeatureDeps } from '../../../daemon/feature.ts'
import type { NodeFeature } from '../../../daemon/node-feature.ts'
import { admin, ruledRoute, type RuledRoute } from '../../../http/access/route-rules.ts'
import { statHeader } from '../../../http/routes/container-files.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { forwardRequest } from '../../../http/server/forward-request.ts'
import { readText } from '../../../http/server/json-body.ts'
import { empty, json, type Reply } from '../../../http/server/reply.ts'
import { route, type Route } from '../../../http/server/route.ts'
import type { StickyVolumesBackend } from '../api/sticky-volume-routes.ts'

/** Copies files into and out of this node's volumes. */
export const VOLUMES_NODE: NodeFeature = { routes: ({ engine }, guard) => nodeVolumeFileRoutes(engine, guard) }

type Engine = Pick<LocalEngine, 'volumeArchives' | 'volumes'>
type FileRouteDeps = Pick<FeatureDeps, 'control' | 'taskAccess'> & { readonly engine: Engine }

interface FileOperation {
  readonly method: 'HEAD' | 'GET' | 'PUT' | 'DELETE'
  readonly path: string
  /** The operation's name in the audit log. */
  readonly action: string
  readonly run: (engine: Engine, name: string, request: ApiRequest) => Promise<Reply>
}

const ARCHIVE_PATH = '/shoal/volumes/{name}/archive'
const pathParameter = ({ query }: ApiRequest): string => query.text('path') || '/'

const FILE_OPERATIONS: readonly FileOperation[] = [
  {
    method: 'GET',
    path: '/shoal/volumes/{name}',
    action: 'volume inspect',
    run: async ({ volumes }, name) => json(await volumes.inspect(name)),
  },
  {
    method: 'HEAD',
    path: ARCHIVE_PATH,
    action: 'volume stat',
    run: async ({ volumeArchives }, name, request) => {
      const stat = await volumeArchives.stat(name, pathParameter(request))
      return { kind: 'empty', status: 200, headers: statHeader(stat) }
    },
  },
  {
    method: 'GET',
    path: ARCHIVE_PATH,
    action: 'volume copy-out',
    run: async ({ volumeArchives }, name, request) => {
      const { stat, stream } = await volumeArchives.read(name, pathParameter(request))
      return { kind: 'stream', contentType: 'application/x-tar', stream, headers: statHeader(stat) }
    },
  },
  {
    method: 'PUT',
    path: ARCHIVE_PATH,
    action: 'volume copy-in',
    run: async ({ volumeArchives }, name, request) => {
      await volumeArchives.write(name, pathParameter(request), request.body)
      return empty(200)
    },
  },
  {
    method: 'PUT',
    path: '/shoal/volumes/{name}',
    action: 'volume fill',
    run: async ({ volumeArchives }, name, { query, body }) => {
      const stack = query.text('stack')
      await volumeArchives.fill(name, stack === '' ? {} : { [STACK_LABEL]: stack, [DATA_FOLDER_LABEL]: 'true' }, body)
      return empty(201)
    },
  },
  {
    method: 'DELETE',
    path: '/shoal/volumes/{name}',
    action: 'volume delete',
    run: async ({ volumes }, name) => {
      await volumes.remove(name, true)
      return empty(204)
    },
  },
]

export function volumeFileRoutes(
  deps: FileRouteDeps,
  sticky: Pick<StickyVolumesBackend, 'list'>,
): readonly RuledRoute[] {
  return FILE_OPERATIONS.map(({ method, path, action, run }) =>
    ruledRoute(method, path, admin(action), async request => {
      const { params, query, signal } = request
      const name = params.name ?? ''
      const { nodeId, hostname } = await findVolumeNode(deps, sticky, name, request)
      const connection = (await deps.taskAccess.find({ nodeId }, signal))?.connection
      if (connection === undefined) return run(deps.engine, name, request)
      const answer = await forwardRequest(connection, {
        method,
        path: `${path.replace('{name}', encodeURIComponent(name))}?${query.toString()}`,
        headers: {},
        body: method === 'PUT' ? request.body : undefined,
      })
      if (answer.kind === 'answer' && answer.status < 400) return answer
      const body = await readText(answer.stream)
      connection.destroy()
      if (answer.kind !== 'answer' || body.includes('page not found'))
        throw new ShoalError('conflict', 'node-too-old', `node ${hostname} needs Shoal 0.3.0 to copy files of volumes`)
      return { kind: 'text', status: answer.status, body, headers: { 'Content-Type': 'application/json' } }
    }),
  )
}

function nodeVolumeFileRoutes(engine: Engine, guard: () => void): readonly Route[] {
  return FILE_OPERATIONS.map(({ method, path, run }) =>
    route(method, path, async request => {
      guard()
      return run(engine, request.params.name ?? '', request)
    }),
  )
}

/** Returns the node in the query parameter `node`, or else the node with the primary sticky volume of that name. */
async function findVolumeNode(
  { control }: FileRouteDeps,
  sticky: Pick<StickyVolumesBackend, 'list'>,
  name: string,
  { query, signal }: ApiRequest,
): Promise<{ readonly nodeId: string; readonly hostname: string }> {
  const named = query.text('node') === '' ? undefined : await control.get('node', query.text('node'), signal)
  const { volumes } = await sticky.list(signal)
  const found = volumes.find(
    ({ volume }) =>
      volume !== undefined &&
      volumeName(volume) === name &&
      (named === undefined ? volume.isSecondary !== true : volume.nodeId === named.id),
  )
  // What is written during a move, or before a node has installed the volume's data, would be lost.
  if (found !== undefined && (found.state !== 'here' || found.installing === true)) {
    const message = `volume ${name} is not available now; \`shoal volume status ${name}\` says why`
    throw new ShoalError('conflict', 'volume-not-usable', message)
  }
  if (named !== undefined) return { nodeId: named.id, hostname: named.description?.hostname ?? named.id }
  if (found?.volume !== undefined) return found.volume
  const message = `the cluster has no sticky volume ${name}; \`shoal volume status\` lists them, and others need --node`
  throw new ShoalError('not-found', 'no-such-volume', message)
}
