import type { ActionRequest, AvailabilityRequest, RollbackRequest, ScaleRequest } from '../../api/dashboard/actions.ts'
import { describeServiceChange } from '../../api/dashboard/describe-spec-change.ts'
import { nodeName } from '../../api/dashboard/rows.ts'
import { make } from '../../api/codec/codec.ts'
import type { ActionAnswer } from '../../api/engine/answers.ts'
import type { Node, Service } from '../../api/generated/objects.ts'
import type { ServiceSpec } from '../../api/generated/specs.ts'
import { serviceMode } from '../../api/swarm/task-state.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { object } from '../json/shape.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { json, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { ControlBackend, ControlObjects, UpdateCall } from './control-backend.ts'

export type ActionsBackend = Pick<ControlBackend, 'get' | 'update'>

const ACTION = object({ Version: 'integer' })
const SCALE = object({ Version: 'integer', Replicas: 'integer' })
const ROLLBACK = object({ Version: 'integer', To: 'string' })
const AVAILABILITY = object({ Version: 'integer', Availability: 'string' })
const AVAILABILITIES: readonly unknown[] = ['active', 'pause', 'drain']
/**
 * Maximum attempts of an action that conflicts with concurrent updates. Only requests without a `Version` are retried.
 */
const TRIES_MAX = 5

interface Action<K extends 'service' | 'node'> {
  readonly kind: K
  readonly version: number | undefined
  readonly change: (
    object: ControlObjects[K],
  ) => Pick<UpdateCall<K>, 'spec' | 'rollback' | 'rollBackToLastGood' | 'pauseUpdate'>
  /** Describes the object's current state for the error about a concurrent change. */
  readonly describe: (object: ControlObjects[K]) => string
}

/** Routes for single actions on a service or node, such as scale or drain, for which the client sends no spec. */
export function actionRoutes(backend: ActionsBackend): readonly Route[] {
  const onService = (name: 'pause' | 'resume' | 'restart', change: Action<'service'>['change']): Route =>
    route('POST', `/shoal/services/{id}/${name}`, async request => {
      const body = await request.optionalJson<ActionRequest>(ACTION)
      return act(backend, request, { kind: 'service', version: body?.Version, change, describe: describeService })
    })
  return [
    route('POST', '/shoal/services/{id}/scale', async request => {
      const { Version: version, Replicas: replicas = -1 } = await request.json<Partial<ScaleRequest>>(SCALE)
      if (replicas < 0) throw badAction('Replicas must be a whole number, 0 or more')
      const change = (service: Service): { spec: ServiceSpec } => ({ spec: scaled(service, replicas) })
      return act(backend, request, { kind: 'service', version, change, describe: describeService })
    }),
    onService('pause', () => ({ pauseUpdate: true })),
    onService('resume', () => ({ pauseUpdate: false })),
    route('POST', '/shoal/services/{id}/rollback', async request => {
      const { Version: version, To: to = 'previous' } = (await request.optionalJson<RollbackRequest>(ROLLBACK)) ?? {}
      if (!['previous', 'last-good'].includes(to)) throw badAction('To must be previous or last-good')
      const call = to === 'last-good' ? { rollBackToLastGood: true } : { rollback: true }
      return act(backend, request, { kind: 'service', version, change: () => call, describe: describeService })
    }),
    onService('restart', service => ({ spec: restarted(service) })),
    route('POST', '/shoal/nodes/{id}/availability', async request => {
      const { Version: version, Availability: availability } = await request.json<AvailabilityRequest>(AVAILABILITY)
      if (!AVAILABILITIES.includes(availability)) throw badAction('Availability must be active, pause or drain')
      return act(backend, request, {
        kind: 'node',
        version,
        change: ({ spec }) => ({ spec: { ...(spec ?? make('NodeSpec', {})), availability } }),
        describe: describeNode,
      })
    }),
  ]
}

/** Applies an action. The managers accept an outdated version if they know that the spec has not changed since. */
async function act<K extends 'service' | 'node'>(
  backend: ActionsBackend,
  { params, signal }: ApiRequest,
  { kind, version, change, describe }: Action<K>,
): Promise<Reply<ActionAnswer>> {
  if (version !== undefined && !(Number.isSafeInteger(version) && version >= 0))
    throw badAction('Version must be a whole number, 0 or more')
  for (let tries = 1; ; tries++) {
    const found = await backend.get(kind, params.id ?? '', signal)
    try {
      const call = { kind, id: found.id, version: version ?? found.meta?.version ?? 0, ...change(found) }
      const written = await backend.update(call, signal)
      return json({ Version: written.object.meta?.version ?? 0 })
    } catch (cause) {
      if (!hasCode(cause, 'out-of-sequence')) throw cause
      if (version === undefined && tries < TRIES_MAX) continue
      const message = `${describe(await backend.get(kind, found.id, signal))}. Check it, then try again.`
      throw new ShoalError('conflict', 'changed-meanwhile', message, { cause })
    }
  }
}

function describeService({ spec, previousSpec, updateStatus }: Service): string {
  const last = describeServiceChange(previousSpec, spec) || updateStatus?.message || ''
  return `service ${spec?.annotations?.name ?? ''} was changed meanwhile${last === '' ? '' : `: ${last}`}`
}

function describeNode(node: Node): string {
  const labels = Object.keys(node.spec?.annotations?.labels ?? {}).join(', ')
  return (
    `node ${nodeName(node)} was changed meanwhile: it is now a ${node.spec?.role ?? node.role} with availability ` +
    `${node.spec?.availability ?? 'active'} and ${labels === '' ? 'no labels' : `the labels ${labels}`}`
  )
}

function scaled(service: Service, replicas: number): ServiceSpec {
  const { spec } = service
  if (spec?.replicated === undefined)
    throw badAction(`only replicated services can be scaled; the mode of this one is ${serviceMode(service)}`)
  return { ...spec, replicated: { ...spec.replicated, replicas } }
}

/** As `docker service update --force`. */
function restarted({ spec }: Service): ServiceSpec {
  if (spec?.task === undefined) throw badAction('the service has no tasks to restart')
  return { ...spec, task: { ...spec.task, forceUpdate: spec.task.forceUpdate + 1 } }
}

function badAction(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-action', message)
}
