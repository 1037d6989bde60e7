import { Readable } from 'node:stream'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { EXEC_START } from '../json/container-shapes.ts'
import { webSocketQuery } from '../routes/container-streams.ts'
import { readText } from '../server/json-body.ts'
import type { ApiRequest } from '../server/api-request.ts'
import {
  API_VERSION_OF_ALL_NODES,
  formatApiVersion,
  isSameVersion,
  olderOf,
  type ApiVersion,
} from '../server/api-version.ts'
import { ASKED_VERSION_HEADER } from '../server/client-version.ts'
import { forwardRequest, type Forwarded, type ForwardedRequest } from '../server/forward-request.ts'
import type { Headers, Reply } from '../server/reply.ts'
import type { Route } from '../server/route.ts'
import type { TaskAccessBackend } from './task-access-backend.ts'
import { isForwardable, splitExecId } from './task-routes.ts'
import { errorFormatFor, withErrorAtEnd, type NodeConnection } from './output-error.ts'

const UPGRADE = { connection: 'Upgrade', upgrade: 'tcp' }
/** Matches an id prefix that may be ambiguous: shorter than the 12 characters of `docker ps`, which count as unique. */
const SHORT_ID_PREFIX = /^[0-9a-f]{1,11}$/
const WEB_SOCKET = '/containers/{id}/attach/ws'

/**
 * Extends routes to the containers of tasks on other nodes, by forwarding requests to the node (D-860). Containers on
 * this host, and unknown ones, go to the route's own handler.
 */
export function forwardingRoutes(routes: readonly Route[], taskAccess: TaskAccessBackend): readonly Route[] {
  return routes.map(route =>
    isForwardable(route) ? { ...route, handler: request => handleOrForward(route, request, taskAccess) } : route,
  )
}

async function handleOrForward(route: Route, request: ApiRequest, taskAccess: TaskAccessBackend): Promise<Reply> {
  const ref = request.params.id ?? ''
  const exec = route.path.startsWith('/exec/') ? splitExecId(ref) : undefined
  if (exec === undefined && (route.path.startsWith('/exec/') || taskAccess.isLocal(ref))) {
    if (SHORT_ID_PREFIX.test(ref) && !taskAccess.isExact(ref))
      await refuseAmbiguousPrefix(ref, taskAccess, request.signal)
    return route.handler(request)
  }
  const place = await taskAccess.find(exec === undefined ? { ref } : { nodeId: exec.nodeId }, request.signal)
  if (place === undefined) return route.handler(request)
  if (place.connection === undefined) return route.handler(withId(request, exec?.id ?? place.containerId))
  const id = exec === undefined ? place.containerId : ref
  const forwarded = await forwardRequest(place.connection, await requestFor(route, request, id))
  if (forwarded.kind === 'answer' && forwarded.status >= 400) return refusal(forwarded, id, ref)
  return replyOf(route, forwarded, { connection: place.connection, version: request.version })
}

/**
 * Checks that a short id prefix of a local container does not match a task's container on another node too.
 * @throws ShoalError `ambiguous-reference` (invalid-argument)
 */
async function refuseAmbiguousPrefix(ref: string, taskAccess: TaskAccessBackend, signal: AbortSignal): Promise<void> {
  try {
    const place = await taskAccess.find({ ref }, signal)
    if (place?.connection === undefined) return
    place.connection.destroy()
  } catch (error) {
    // Local containers must work without the managers.
    if (error instanceof ShoalError && error.kind === 'not-found') return
    if (!hasCode(error, 'node-unreachable')) throw error
  }
  throw new ShoalError('invalid-argument', 'ambiguous-reference', `multiple IDs found with provided prefix: ${ref}`)
}

/** Replaces the container's id in an error message with the user's reference. */
async function refusal(
  { status, stream }: Forwarded & { readonly kind: 'answer' },
  id: string,
  ref: string,
): Promise<Reply> {
  const text = (await readText(stream)).replaceAll(id, () => ref)
  return { kind: 'text', status, body: text, headers: { 'Content-Type': 'application/json' } }
}

async function requestFor(route: Route, request: ApiRequest, id: string): Promise<ForwardedRequest> {
  const { prefix, headers: versionHeaders } = versionFor(request)
  const path = (pattern: string, query: string): string =>
    `${prefix}${pattern.replace('{id}', id)}${query === '' ? '' : `?${query}`}`
  if (route.path === WEB_SOCKET)
    return {
      method: 'POST',
      path: path('/containers/{id}/attach', webSocketQuery(request)),
      headers: { ...versionHeaders, ...UPGRADE },
      body: undefined,
    }
  const common = { method: route.method, path: path(route.path, request.query.toString()) }
  if (route.path === '/containers/{id}/attach')
    return { ...common, headers: { ...versionHeaders, ...UPGRADE }, body: undefined }
  if (route.path === '/exec/{id}/start') {
    const options = (await request.optionalJson<{ readonly Detach?: boolean }>(EXEC_START)) ?? {}
    const headers = {
      ...versionHeaders,
      'content-type': 'application/json',
      ...(options.Detach === true ? {} : UPGRADE),
    }
    return { ...common, headers, body: JSON.stringify(options) }
  }
  const contentHeaders = ['content-type', 'content-length'].flatMap(name => {
    const value = request.header(name)
    return value === undefined ? [] : [[name, value] as const]
  })
  const hasBody = route.method !== 'GET' && route.method !== 'HEAD'
  return {
    ...common,
    headers: { ...versionHeaders, ...Object.fromEntries(contentHeaders) },
    body: hasBody ? request.body : undefined,
  }
}

/**
 * The path prefix and header that carry the API version of a forwarded request. The path gets a version that all nodes
 * accept. The client's goes in the header, because an older node refuses a newer version in the path, but not there.
 */
function versionFor({ version, writtenFor }: ApiRequest): { readonly prefix: string; readonly headers: Headers } {
  // This client still reads fields that its version has removed. A request without a version gets them.
  if (!isSameVersion(version, writtenFor)) return { prefix: '', headers: {} }
  return {
    prefix: `/v${formatApiVersion(olderOf(version, API_VERSION_OF_ALL_NODES))}`,
    headers: { [ASKED_VERSION_HEADER]: formatApiVersion(version) },
  }
}

function replyOf(
  { path }: Route,
  forwarded: Forwarded,
  { connection, version }: { readonly connection: NodeConnection; readonly version: ApiVersion },
): Reply {
  if (forwarded.kind === 'answer') {
    const formatError = errorFormatFor(forwarded.headers['Content-Type'] ?? '', version)
    if (formatError === undefined) return forwarded
    return { ...forwarded, stream: Readable.from(withErrorAtEnd(forwarded.stream, connection, formatError)) }
  }
  const { contentType, stream } = forwarded
  const formatError = errorFormatFor(contentType, version)
  if (formatError !== undefined) connection.formatError = formatError
  return path === WEB_SOCKET ? { kind: 'websocket', stream } : { kind: 'hijack', contentType, stream, input: true }
}

/** The same request with the id of a container or exec on this host. */
function withId(request: ApiRequest, id: string): ApiRequest {
  const { query, version, writtenFor, signal, stopping } = request
  return {
    params: { ...request.params, id },
    query,
    version,
    writtenFor,
    signal,
    stopping,
    header: name => request.header(name),
    get body() {
      return request.body
    },
    json: shape => request.json(shape),
    optionalJson: shape => request.optionalJson(shape),
  }
}
