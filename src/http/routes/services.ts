import { make } from '../../api/codec/codec.ts'
import type { Answers } from '../../api/engine/answers.ts'
import type { ServiceSpec as ServiceSpecJson } from '../../api/engine/swarm-json.ts'
import type { ServiceSpec } from '../../api/generated/specs.ts'
import { ShoalError } from '../../base/errors.ts'
import type { Random } from '../../base/random.ts'
import { parseGoBoolean } from '../../base/text/parse-values.ts'
import { adjustForVersion } from '../convert/adjust-for-version.ts'
import { parseFilters } from '../convert/filters.ts'
import { objectVersion } from '../convert/object-version.ts'
import { hasHostId, withNamedNetworks } from '../convert/predefined-network.ts'
import { randomName, withFreeName } from '../convert/random-name.ts'
import { changeOf, control, lookup } from '../convert/rpc-error.ts'
import { serviceToJson } from '../convert/service.ts'
import { serviceSpecFromJson } from '../convert/service-spec.ts'
import { SERVICE_SPEC } from '../json/swarm-shapes.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { isAtLeast } from '../server/api-version.ts'
import type { Query } from '../server/query.ts'
import { array, empty, json, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { ControlBackend } from './control-backend.ts'
import type { NetworksBackend } from './networks.ts'
import { checkServiceNetworks, SWARM_ID } from './find-network.ts'

export type ServicesBackend = Pick<ControlBackend, 'get' | 'list' | 'listWithStatuses' | 'create' | 'update' | 'remove'>

/** @param networks this host's own @param random for names of services without one */
export function serviceRoutes(
  backend: ServicesBackend,
  networks: Pick<NetworksBackend, 'list' | 'inspect'>,
  random: Random,
): readonly Route[] {
  return [
    route('GET', '/services', request => list(backend, request)),
    route('POST', '/services/create', async request => {
      const { spec, isNamed } = await readSpec(request, { backend, networks }, random)
      const create = (each: ServiceSpec) => backend.create('service', each, request.signal)
      const { object, warnings } = await control(isNamed ? create(spec) : withFreeName(spec, random, create))
      const isOld = !isAtLeast(request.version, 44)
      return json({ ID: object.id, ...(warnings.length === 0 && isOld ? {} : warningsJson(warnings)) }, 201)
    }),
    route('GET', '/services/{id}', async ({ params, query, signal }) => {
      const withDefaults = readInsertDefaults(query.text('insertDefaults'))
      return json(serviceToJson(await lookup(backend.get('service', params.id ?? '', signal)), { withDefaults }))
    }),
    route('DELETE', '/services/{id}', async ({ params, signal }) => {
      await changeOf(backend.remove('service', params.id ?? '', {}, signal))
      return empty(200)
    }),
    route('POST', '/services/{id}/update', request => update(backend, networks, request, random)),
  ]
}

async function list(
  backend: ServicesBackend,
  { query, version, signal }: ApiRequest,
): Promise<Reply<Answers['GET /services']>> {
  const filters = parseFilters(query.text('filters'), ['id', 'label', 'mode', 'name', 'runtime'])
  if (!query.flag('status') || !isAtLeast(version, 41))
    return array(await control(backend.list('service', filters, signal)), service => serviceToJson(service))
  const withRollout = query.flag('rollout')
  const { services, statuses } = await control(backend.listWithStatuses(filters, signal, withRollout))
  const byId = new Map(statuses.map(status => [status.serviceId, status]))
  return array(services, service =>
    serviceToJson(service, {
      withRollout,
      status: byId.get(service.id) ?? make('ServiceStatus', { serviceId: service.id }),
    }),
  )
}

async function update(
  backend: ServicesBackend,
  networks: Pick<NetworksBackend, 'list' | 'inspect'>,
  request: ApiRequest,
  random: Random,
): Promise<Reply<Answers['POST /services/{id}/update']>> {
  const { params, query, signal } = request
  const version = objectVersion(query.text('version'), 'service')
  const rollback = rollbackIn(query)
  const registryAuthFrom = query.text('registryAuthFrom')
  if (registryAuthFrom !== '' && registryAuthFrom !== 'spec' && registryAuthFrom !== 'previous-spec') {
    throw new ShoalError(
      'invalid-argument',
      'bad-parameter',
      `unsupported registryAuthFrom value: ${registryAuthFrom.slice(0, 100)}`,
    )
  }
  const { spec } = await readSpec(request, { backend, networks }, random)
  const { id: ref = '' } = params
  // Clients send the id that they have read. Names and prefixes are looked up first.
  const id = SWARM_ID.test(ref) ? ref : (await lookup(backend.get('service', ref, signal))).id
  const { warnings } = await control(
    backend.update(
      {
        kind: 'service',
        id,
        version,
        registryAuthFrom,
        ...(rollback ?? { spec }),
      },
      signal,
    ),
  ).catch(async (error: unknown) => {
    // The service may be missing, or a network or secret in its spec.
    if (error instanceof ShoalError && error.kind === 'not-found') await lookup(backend.get('service', ref, signal))
    throw error
  })
  return json(warningsJson(warnings))
}

/** The rollback that an update's query asks for. @throws ShoalError `bad-parameter` */
export function rollbackIn(query: Query): { rollback: true } | { rollBackToLastGood: true } | undefined {
  const rollback = query.text('rollback')
  if (rollback === '' || rollback === 'none') return undefined
  if (rollback === 'previous') return { rollback: true }
  if (rollback === 'last-good') return { rollBackToLastGood: true }
  throw new ShoalError('invalid-argument', 'bad-parameter', `unrecognized rollback option ${rollback.slice(0, 100)}`)
}

/** Clients read the field even without warnings. */
function warningsJson(warnings: readonly string[]): { readonly Warnings: readonly string[] | null } {
  return { Warnings: warnings.length === 0 ? null : warnings }
}

/** Reads a service spec, and stores the header's registry credentials in it for the nodes. */
async function readSpec(
  request: ApiRequest,
  {
    backend,
    networks,
  }: { readonly backend: ServicesBackend; readonly networks: Pick<NetworksBackend, 'list' | 'inspect'> },
  random: Random,
): Promise<{ readonly spec: ServiceSpec; readonly isNamed: boolean }> {
  const body = adjustForVersion(await request.json<ServiceSpecJson>(SERVICE_SPEC), request.version)
  if (body.TaskTemplate?.PluginSpec !== undefined)
    throw new ShoalError('not-implemented', 'not-supported', 'services of plugins are not supported by shoal')
  const asked = serviceSpecFromJson({ ...body, Name: body.Name || randomName(random) })
  const sources = { host: (ref: string) => networks.inspect(ref), swarm: backend }
  await checkServiceNetworks([asked], sources, { signal: request.signal })
  const spec = hasHostId(asked) ? withNamedNetworks(asked, await networks.list()) : asked
  const registryAuth = request.header('x-registry-auth') ?? ''
  const isNamed = Boolean(body.Name)
  if (registryAuth === '' || spec.task?.container === undefined) return { spec, isNamed }
  return { spec: { ...spec, task: { ...spec.task, container: { ...spec.task.container, registryAuth } } }, isNamed }
}

function readInsertDefaults(text: string): boolean {
  if (text === '') return false
  const parsed = parseGoBoolean(text)
  if (parsed !== undefined) return parsed
  throw new ShoalError('invalid-argument', 'bad-parameter', `invalid value for insertDefaults: ${text.slice(0, 100)}`)
}
