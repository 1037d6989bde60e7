/**
 * Docker's routes for updating a service or node, as operators may use them. Clients scale, restart and drain by
 * sending back the spec that they have read, which for an operator lacks the hidden fields.
 */
import type { NodeSpec, Service as ServiceJson, ServiceSpec as ServiceSpecJson } from '../../api/engine/swarm-json.ts'
import type { Service } from '../../api/generated/objects.ts'
import type { ServiceSpec } from '../../api/generated/specs.ts'
import { plainServiceSpec } from '../../api/swarm/plain-task-spec.ts'
import { ShoalError } from '../../base/errors.ts'
import { isSameData } from '../../base/same-data.ts'
import { nodeSpecFromJson, nodeToJson } from '../convert/node.ts'
import { objectVersion } from '../convert/object-version.ts'
import { control, lookup } from '../convert/rpc-error.ts'
import { serviceSpecFromJson } from '../convert/service-spec.ts'
import { serviceToJson } from '../convert/service.ts'
import { NODE_SPEC, SERVICE_SPEC } from '../json/swarm-shapes.ts'
import type { ActionsBackend } from '../routes/actions.ts'
import { rollbackIn } from '../routes/services.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { empty, json, type Reply } from '../server/reply.ts'
import type { Handler, Route } from '../server/route.ts'
import * as views from './views.ts'

/** Removing a hidden variable or label looks like no change, so success alone would mislead. */
const UNCHANGED = 'Nothing has changed. An operator can only scale, restart and roll back a service.'

const HANDLERS: Readonly<Record<string, (backend: ActionsBackend, request: ApiRequest) => Promise<Reply>>> = {
  'POST /services/{id}/update': updateService,
  'POST /nodes/{id}/update': updateNode,
}

/** Sends operators' updates to separate handlers, which take from a spec only the fields that the role may change. */
export function withOperatorRoutes(routes: readonly Route[], backend: ActionsBackend): readonly Route[] {
  return routes.map(route => {
    const narrow = HANDLERS[`${route.method} ${route.path}`]
    if (narrow === undefined) return route
    const handler: Handler = request =>
      request.caller?.role === 'operator' ? narrow(backend, request) : route.handler(request)
    return { ...route, handler }
  })
}

/** Leaves out the managers' warnings, which can quote hidden labels. */
async function updateService(backend: ActionsBackend, request: ApiRequest): Promise<Reply> {
  const { params, query, signal } = request
  const version = objectVersion(query.text('version'), 'service')
  const asked = serviceSpecFromJson(await request.json<ServiceSpecJson>(SERVICE_SPEC))
  const service = await lookup(backend.get('service', params.id ?? '', signal))
  const change = rollbackIn(query) ?? { spec: operatedSpec(service, asked) }
  await control(backend.update({ kind: 'service', id: service.id, version, ...change }, signal))
  return json({ Warnings: 'spec' in change && isSameData(change.spec, service.spec) ? [UNCHANGED] : null })
}

/** The stored spec with the request's replicas and restart counter. @throws ShoalError `role-too-low` */
function operatedSpec(service: Service, asked: ServiceSpec): ServiceSpec {
  const operated = (spec: ServiceSpec): ServiceSpec => ({
    ...spec,
    ...(spec.replicated && asked.replicated && { replicated: asked.replicated }),
    ...(spec.task && asked.task && { task: { ...spec.task, forceUpdate: asked.task.forceUpdate } }),
  })
  const seen = serviceSpecFromJson((views.SERVICE(serviceToJson(service)) as ServiceJson).Spec ?? {})
  if (service.spec === undefined || !isSameData(plainServiceSpec(operated(seen)), plainServiceSpec(asked)))
    throw needsAdmin('a change of a service other than scaling, a restart or a rollback')
  return operated(service.spec)
}

async function updateNode(backend: ActionsBackend, request: ApiRequest): Promise<Reply> {
  const { params, query, signal } = request
  const version = objectVersion(query.text('version'), 'node')
  const spec = nodeSpecFromJson(await request.json<NodeSpec>(NODE_SPEC))
  const node = await lookup(backend.get('node', params.id ?? '', signal))
  if (!isSameData(spec, { ...nodeSpecFromJson(nodeToJson(node).Spec ?? {}), availability: spec.availability }))
    throw needsAdmin('a change of a node other than its availability')
  await control(backend.update({ kind: 'node', id: node.id, version, spec }, signal))
  return empty(200)
}

function needsAdmin(what: string): ShoalError {
  return new ShoalError('permission-denied', 'role-too-low', `${what} needs the role admin; you have the role operator`)
}
