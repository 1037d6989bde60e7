/**
 * Routes that access a volume's files: on the manager, and on the node to which the manager forwards the request. Every
 * daemon loads this file, so it imports only routes: the rest of this folder is for cluster nodes.
 */
import { versionNeeded, type Ability } from '../../../api/swarm/capability.ts'
import { checkInScope, outOfScope } from '../../../api/swarm/stack-scope.ts'
import { DATA_FOLDER_LABEL, STACK_LABEL } from '../../../api/swarm/stack.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { FeatureDeps } from '../../../daemon/feature.ts'
import type { NodeFeature } from '../../../daemon/node-feature.ts'
import { admin, ADMIN, ruledRoute, scoped, type RouteRule, type RuledRoute } from '../../../http/access/route-rules.ts'
import { statHeader } from '../../../http/routes/container-files.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { forwardRequest } from '../../../http/server/forward-request.ts'
import { readText } from '../../../http/server/json-body.ts'
import { empty, json, type Reply } from '../../../http/server/reply.ts'
import { route, type Route } from '../../../http/server/route.ts'
import type { StickyVolumesBackend } from '../api/sticky-volume-routes.ts'
import type { FolderHost } from './folders/while-frozen.ts'
import { nodeHostPathsRoute } from './host-path-routes.ts'

/** Copies files into and out of this node's volumes, and looks at its host paths. */
export const VOLUMES_NODE: NodeFeature = {
  routes: ({ folderHost }, guard) => [...nodeVolumeFileRoutes(folderHost, guard), nodeHostPathsRoute(guard)],
}

type FileRouteDeps = Pick<FeatureDeps, 'control' | 'taskAccess' | 'folderHost'>

interface FileOperation {
  readonly method: 'HEAD' | 'GET' | 'PUT' | 'POST' | 'DELETE'
  readonly path: string
  /** Deployers may call a scoped operation for the volumes of their stack, which the query parameter `stack` names. */
  readonly rule: RouteRule
  /** What the node needs, if that came after Shoal 0.3.0. */
  readonly needs?: Ability
  /** @param refusal why the caller may not change the volume's files; empty if it may */
  readonly run: (host: FolderHost, name: string, request: ApiRequest, refusal: string) => Promise<Reply>
}

/** The query parameter by which a manager tells a node that the caller is a deployer. */
const OF_DEPLOYER = 'deployer'
/** The query parameter by which a manager passes its refusal to the node, which alone sees whether files change. */
const REFUSAL = 'refusal'
const loadFolderRequests = () => import('./folders/folder-requests.ts')
const ARCHIVE_PATH = '/shoal/volumes/{name}/archive'
const pathParameter = ({ query }: ApiRequest): string => query.text('path') || '/'

const FILE_OPERATIONS: readonly FileOperation[] = [
  {
    method: 'GET',
    path: '/shoal/volumes/{name}',
    rule: admin('volume inspect'),
    run: async ({ engine: { volumes } }, name) => json(await volumes.inspect(name)),
  },
  {
    method: 'HEAD',
    path: ARCHIVE_PATH,
    rule: admin('volume stat'),
    run: async ({ engine: { volumeArchives } }, name, request) => {
      const stat = await volumeArchives.stat(name, pathParameter(request))
      return { kind: 'empty', status: 200, headers: statHeader(stat) }
    },
  },
  {
    method: 'GET',
    path: ARCHIVE_PATH,
    rule: admin('volume copy-out'),
    run: async ({ engine: { volumeArchives } }, name, request) => {
      const { stat, stream } = await volumeArchives.read(name, pathParameter(request))
      return { kind: 'stream', contentType: 'application/x-tar', stream, headers: statHeader(stat) }
    },
  },
  {
    method: 'PUT',
    path: ARCHIVE_PATH,
    rule: admin('volume copy-in'),
    run: async (host, name, request) => {
      const { keepingMountedFiles } = await import('./folders/keep-mounted-files.ts')
      const write = (): Promise<void> => host.engine.volumeArchives.write(name, pathParameter(request), request.body)
      await keepingMountedFiles(host, name, write)
      return empty(200)
    },
  },
  {
    method: 'PUT',
    path: '/shoal/volumes/{name}',
    rule: scoped(admin('volume fill')),
    run: async ({ engine: { volumeArchives } }, name, { query, body }, refusal) => {
      if (refusal !== '') throw outOfScope(refusal)
      const stack = query.text('stack')
      await volumeArchives.fill(name, stack === '' ? {} : { [STACK_LABEL]: stack, [DATA_FOLDER_LABEL]: 'true' }, body)
      return empty(201)
    },
  },
  {
    method: 'GET',
    path: '/shoal/volumes/{name}/sent',
    rule: scoped(ADMIN),
    needs: 'sent-folders',
    run: async (host, name) => (await loadFolderRequests()).getSent(host, name),
  },
  {
    method: 'PUT',
    path: '/shoal/volumes/{name}/sent',
    rule: scoped(admin('volume send')),
    needs: 'sent-folders',
    run: async (...call) => (await loadFolderRequests()).putSent(...call),
  },
  {
    method: 'POST',
    path: '/shoal/volumes/{name}/files',
    rule: scoped(ADMIN),
    needs: 'sent-folders',
    run: async (host, name, request) => (await loadFolderRequests()).findFiles(host, name, request),
  },
  {
    method: 'DELETE',
    path: '/shoal/volumes/{name}',
    rule: admin('volume delete'),
    run: async ({ engine: { volumes } }, name) => {
      await volumes.remove(name, true)
      return empty(204)
    },
  },
]

export function volumeFileRoutes(
  deps: FileRouteDeps,
  sticky: Pick<StickyVolumesBackend, 'list' | 'checkWrite'>,
): readonly RuledRoute[] {
  return FILE_OPERATIONS.map(({ method, path, rule, needs, run }) =>
    ruledRoute(method, path, rule, async request => {
      const { params, query, signal } = request
      const name = params.name ?? ''
      const isDeployer = checkDeployer(name, request)
      const refusal = isDeployer && method === 'PUT' ? await writeRefusal(sticky, name, request) : ''
      const { nodeId, hostname } = await findVolumeNode(deps, sticky, name, request, needs === 'sent-folders')
      const node = await deps.taskAccess.find({ nodeId }, signal)
      if (node?.connection === undefined) {
        if (isDeployer) checkOwner(deps.folderHost, name, request)
        return run(deps.folderHost, name, request, refusal)
      }
      const { connection } = node
      const forwarded = new URLSearchParams(query.toString())
      if (isDeployer) forwarded.set(OF_DEPLOYER, '1')
      if (refusal !== '') forwarded.set(REFUSAL, refusal)
      const answer = await forwardRequest(connection, {
        method,
        path: `${path.replace('{name}', encodeURIComponent(name))}?${forwarded.toString()}`,
        headers: method === 'POST' ? { 'Content-Type': 'application/json' } : {},
        body: method === 'PUT' || method === 'POST' ? request.body : undefined,
      })
      if (answer.kind === 'answer' && answer.status < 400) return answer
      const body = await readText(answer.stream)
      connection.destroy()
      const version = needs === undefined ? 'Shoal 0.3.0' : versionNeeded(needs)
      if (answer.kind !== 'answer' || body.includes('page not found'))
        throw new ShoalError('conflict', 'node-too-old', `node ${hostname} needs ${version} to copy files of volumes`)
      return { kind: 'text', status: answer.status, body, headers: { 'Content-Type': 'application/json' } }
    }),
  )
}

function nodeVolumeFileRoutes(host: FolderHost, guard: () => void): readonly Route[] {
  return FILE_OPERATIONS.map(({ method, path, run }) =>
    route(method, path, async request => {
      guard()
      const name = request.params.name ?? ''
      if (request.query.text(OF_DEPLOYER) !== '') checkOwner(host, name, request)
      return run(host, name, request, request.query.text(REFUSAL))
    }),
  )
}

/** @returns whether the caller is a deployer @throws ShoalError `out-of-scope` unless the name is of its stack */
function checkDeployer(name: string, request: ApiRequest): boolean {
  const [scope, stack] = [scopeOf(request), request.query.text('stack')]
  if (scope === undefined) return false
  checkInScope(scope, stack)
  if (!name.startsWith(`${stack}_`)) throw notOfStack(name, stack)
  return true
}

async function writeRefusal(
  sticky: Pick<StickyVolumesBackend, 'checkWrite'>,
  name: string,
  request: ApiRequest,
): Promise<string> {
  const asked = { name, stacks: scopeOf(request) ?? [], stack: request.query.text('stack') }
  const fault = await sticky.checkWrite(asked, request.signal)
  return fault && `a deployer cannot change the files of the volume ${name}: ${fault}`
}

/** The name does not prove whose a volume is: `shop_old_data` may belong to `shop` or to `shop_old`. */
function checkOwner({ engine }: FolderHost, name: string, { query }: ApiRequest): void {
  const [record, stack] = [engine.volumeIndex.find(name), query.text('stack')]
  if (record !== undefined && record.labels?.[STACK_LABEL] !== stack) throw notOfStack(name, stack)
}

function notOfStack(name: string, stack: string): ShoalError {
  return outOfScope(`a deployer has no access to the volume ${name}, which is not of the stack ${stack}`)
}

/**
 * Returns the node in the query parameter `node`, or else the node with the primary sticky volume of that name.
 * @param acceptsUnused also find a volume that was filled for a service that has not started yet
 */
async function findVolumeNode(
  { control }: FileRouteDeps,
  sticky: Pick<StickyVolumesBackend, 'list'>,
  name: string,
  request: ApiRequest,
  acceptsUnused: boolean,
): Promise<{ readonly nodeId: string; readonly hostname: string }> {
  const { query, signal } = request
  const named = query.text('node') === '' ? undefined : await control.get('node', query.text('node'), signal)
  const { volumes, unused, hostnames } = await sticky.list(signal)
  const found = volumes.find(
    ({ volume }) =>
      volume !== undefined &&
      volumeName(volume) === name &&
      (named === undefined ? volume.isSecondary !== true : volume.nodeId === named.id),
  )
  // A second volume of that name could take the place of another stack's.
  const isElsewhere = found === undefined && volumes.some(({ volume }) => volume && volumeName(volume) === name)
  if (isElsewhere && scopeOf(request) !== undefined) throw notOfStack(name, query.text('stack'))
  // What is written during a move, or before a node has installed the volume's data, would be lost.
  if (found !== undefined && (found.state !== 'here' || found.installing === true)) {
    const message = `volume ${name} is not available now; \`shoal volume status ${name}\` says why`
    throw new ShoalError('conflict', 'volume-not-usable', message)
  }
  if (named !== undefined) return { nodeId: named.id, hostname: named.description?.hostname ?? named.id }
  if (found?.volume !== undefined) return found.volume
  const [only, ...others] = acceptsUnused ? unused.filter(each => each.name === name) : []
  if (only !== undefined && others.length === 0) return { nodeId: only.nodeId, hostname: hostnames[only.nodeId] ?? '' }
  const message = `the cluster has no sticky volume ${name}; \`shoal volume status\` lists them, and others need --node`
  throw new ShoalError('not-found', 'no-such-volume', message)
}
