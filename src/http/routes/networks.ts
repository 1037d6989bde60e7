import type { Answers } from '../../api/engine/answers.ts'
import type { EndpointSettings, Network, NetworkCreateRequest } from '../../api/engine/engine-json.ts'
import type { Network as SwarmNetwork, Node } from '../../api/generated/objects.ts'
import type { Clock } from '../../base/clock.ts'
import { isSwarmStateError } from '../../api/swarm/swarm-state-error.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { parseFilters, parsePruneFilters } from '../convert/filters.ts'
import { mergeNetwork, mergeNetworks, networkSpecFromJson } from '../convert/network.ts'
import { changeOf, control, isBadReference } from '../convert/rpc-error.ts'
import { networkPeersJson, networkServicesJson } from '../convert/network-services.ts'
import { clusterAddresses, networkStatus, type NetworkStatus } from '../convert/network-status.ts'
import { matchesPrune, networkFilter } from '../convert/network-filter.ts'
import { asSwarmNetwork, isPredefined } from '../convert/predefined-network.ts'
import { NETWORK_CONNECT, NETWORK_CREATE, NETWORK_DISCONNECT } from '../json/resource-shapes.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { isAtLeast } from '../server/api-version.ts'
import { empty, json, nullIfEmpty, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { ControlBackend } from './control-backend.ts'
import { findNetwork } from './find-network.ts'
import { pruneReply } from './prune-reply.ts'
import type { Filters } from '../../api/engine/filters.ts'

/** Implemented by the engine's Networks. */
export interface NetworksBackend {
  create(request: NetworkCreateRequest): Promise<{ readonly Id: string; readonly Warning: string }>
  inspect(ref: string, options?: { readonly verbose?: boolean }): Promise<Network>
  list(filters?: Filters): Promise<readonly Network[]>
  remove(ref: string): Promise<void>
  connect(ref: string, containerRef: string, settings?: EndpointSettings): Promise<void>
  disconnect(ref: string, containerRef: string, force: boolean): Promise<void>
  prune(
    filters: Filters,
    signal?: AbortSignal,
    onDeleted?: (name: string) => void,
  ): Promise<{ readonly NetworksDeleted: readonly string[] }>
}
export type SwarmNetworksBackend = Pick<ControlBackend, 'get' | 'list' | 'create' | 'remove'>

const FILTERS = ['dangling', 'driver', 'id', 'label', 'name', 'scope', 'type']

/** Merges the host's networks and the swarm's into one list. */
export function networkRoutes(
  local: NetworksBackend,
  swarm: SwarmNetworksBackend,
  clock: Pick<Clock, 'nowMs'>,
): readonly Route[] {
  return [
    route('GET', '/networks', async ({ query, signal }) => {
      const isWanted = networkFilter(parseFilters(query.text('filters'), FILTERS))
      const [own, shared] = [await local.list(), await swarmNetworks(swarm, signal)]
      return json((shared === undefined ? own : mergeNetworks(own, shared)).filter(isWanted))
    }),
    route('GET', '/networks/{id}', async request => {
      const network = await inspect(local, swarm, request)
      if (!isAtLeast(request.version, 52)) return json(network)
      return json({ ...network, ...(await statusOf(network, swarm, request.signal)) })
    }),
    route('POST', '/networks/create', async request =>
      create(local, swarm, await request.json<NetworkCreateRequest>(NETWORK_CREATE), request.signal),
    ),
    route('POST', '/networks/{id}/connect', async request => {
      const { Container = '', EndpointConfig } = await request.json<{
        readonly Container?: string
        readonly EndpointConfig?: EndpointSettings
      }>(NETWORK_CONNECT)
      await local.connect(request.params.id ?? '', Container, EndpointConfig)
      return empty(200)
    }),
    route('POST', '/networks/{id}/disconnect', async request => {
      const { Container = '', Force = false } = await request.json<{
        readonly Container?: string
        readonly Force?: boolean
      }>(NETWORK_DISCONNECT)
      await local.disconnect(request.params.id ?? '', Container, Force)
      return empty(200)
    }),
    route('POST', '/networks/prune', request => {
      const { query, signal } = request
      const filters = parsePruneFilters(query.text('filters'))
      return pruneReply(request, async onDeleted => {
        const { NetworksDeleted } = await local.prune(filters, signal, onDeleted)
        const isWanted = (network: SwarmNetwork): boolean => matchesPrune(network, filters, clock.nowMs())
        return {
          NetworksDeleted: nullIfEmpty([
            ...NetworksDeleted,
            ...(await pruneSwarm(swarm, isWanted, request, onDeleted)),
          ]),
        }
      })
    }),
    route('DELETE', '/networks/{id}', request => remove(local, swarm, request)),
  ]
}

async function inspect(
  local: NetworksBackend,
  swarm: SwarmNetworksBackend,
  { params, query, signal }: ApiRequest,
): Promise<Network> {
  const [ref, scope, isVerbose] = [params.id ?? '', query.text('scope'), query.flag('verbose')]
  const sources = {
    host: (name: string) => local.inspect(name, { verbose: isVerbose }),
    swarm: scope === '' || scope === 'swarm' ? swarm : undefined,
  }
  const { shared, own } = await findNetwork(sources, ref, signal)
  if (shared !== undefined) {
    const merged = mergeNetwork(own, shared)
    // Other drivers allocate addresses on each host. The peers of an overlay can be listed without being attached to
    // it.
    if (merged.Driver !== 'overlay' || (own === undefined && !isVerbose)) return merged
    const nodes = await control(swarm.list('node', {}, signal))
    return {
      ...merged,
      Peers: networkPeersJson(shared, nodes),
      ...(isVerbose ? { Services: await servicesOn(shared, nodes, swarm, signal) } : {}),
    }
  }
  if (scope === 'swarm' && isPredefined(own)) return asSwarmNetwork(own)
  if (scope !== '' && own.Scope !== scope)
    throw new ShoalError('not-found', 'no-such-network', `network ${ref} not found`)
  return own
}

/** Free addresses of the subnets. For an overlay, only managers know them, and only with a leader. */
async function statusOf(
  { Id = '', Scope, IPAM, Containers }: Network,
  swarm: SwarmNetworksBackend,
  signal: AbortSignal,
): Promise<{ readonly Status?: NetworkStatus }> {
  const configs = IPAM?.Config ?? []
  if (Scope !== 'swarm') {
    const members = Object.values(Containers ?? {})
    const addresses = members.flatMap(({ IPv4Address = '', IPv6Address = '' }) => [IPv4Address, IPv6Address])
    return { Status: networkStatus(configs, addresses) }
  }
  try {
    const [services, tasks, nodes] = await Promise.all([
      control(swarm.list('service', {}, signal)),
      control(swarm.list('task', {}, signal)),
      control(swarm.list('node', {}, signal)),
    ])
    return { Status: networkStatus(configs, clusterAddresses(Id, { services, tasks, nodes })) }
  } catch (error) {
    if (isUnreachable(error)) return {}
    throw error
  }
}

async function servicesOn(
  network: SwarmNetwork,
  nodes: readonly Node[],
  swarm: SwarmNetworksBackend,
  signal: AbortSignal,
): Promise<object> {
  const [services, tasks] = await Promise.all([
    control(swarm.list('service', {}, signal)),
    control(swarm.list('task', {}, signal)),
  ])
  return networkServicesJson(network, { services, tasks, nodes })
}

async function create(
  local: NetworksBackend,
  swarm: SwarmNetworksBackend,
  body: NetworkCreateRequest,
  signal: AbortSignal,
): Promise<Reply<Answers['POST /networks/create']>> {
  if (body.Driver !== 'overlay' && ['', 'local'].includes(body.Scope ?? '')) return json(await local.create(body), 201)
  const { Name: name = '' } = body
  const inUse = new ShoalError('already-exists', 'name-in-use', `network with name ${name} already exists`)
  // This host may still have its part of a removed network of the swarm, whose name is free.
  if ((await local.list()).some(own => own.Name === name && own.Scope !== 'swarm')) throw inUse
  try {
    const { object, warnings } = await control(swarm.create('network', networkSpecFromJson(body), signal))
    return json({ Id: object.id, Warning: warnings.join('\n') }, 201)
  } catch (error) {
    throw hasCode(error, 'name-conflict') && (await isTaken(local, swarm, name, signal)) ? inUse : error
  }
}

async function isTaken(
  local: NetworksBackend,
  swarm: SwarmNetworksBackend,
  name: string,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const { shared, own } = await findNetwork({ host: ref => local.inspect(ref), swarm }, name, signal)
    return (shared?.spec?.annotations?.name ?? own?.Name) === name
  } catch (error) {
    // The reference is not a name.
    if (hasCode(error, 'no-such-network', 'ambiguous-reference')) return false
    throw error
  }
}

async function remove(
  local: NetworksBackend,
  swarm: SwarmNetworksBackend,
  { params, signal }: ApiRequest,
): Promise<Reply<void>> {
  const { id: ref = '' } = params
  if (!(await local.list()).some(({ Id = '', Name }) => Name === ref || Id.startsWith(ref))) {
    // Only the swarm can have it, and the managers look it up themselves.
    try {
      await changeOf(swarm.remove('network', ref, {}, signal))
      return empty(204)
    } catch (error) {
      if (!(error instanceof ShoalError) || !(isBadReference(error) || isSwarmStateError(error))) throw error
    }
  }
  const { shared, own } = await findNetwork({ host: name => local.inspect(name), swarm }, ref, signal)
  if (shared === undefined) await local.remove(own.Id ?? '')
  else await control(swarm.remove('network', shared.id, {}, signal))
  return empty(204)
}

/** Removes the swarm's unused networks, except the ingress network. The managers decide which are unused. */
async function pruneSwarm(
  swarm: SwarmNetworksBackend,
  isWanted: (network: SwarmNetwork) => boolean,
  { signal }: Pick<ApiRequest, 'signal'>,
  onDeleted: (name: string) => void,
): Promise<readonly string[]> {
  const removed: string[] = []
  for (const network of (await swarmNetworks(swarm, signal)) ?? []) {
    if (network.spec?.ingress === true || !isWanted(network)) continue
    if (!(await removeUnused(swarm, network.id, signal))) continue
    const name = network.spec?.annotations?.name ?? network.id
    removed.push(name)
    onDeleted(name)
  }
  return removed
}

async function removeUnused(swarm: SwarmNetworksBackend, id: string, signal: AbortSignal): Promise<boolean> {
  try {
    await swarm.remove('network', id, {}, signal)
    return true
  } catch (error) {
    if (error instanceof ShoalError && ['failed-precondition', 'not-found', 'conflict'].includes(error.kind))
      return false
    throw error
  }
}

/** The swarm's networks, which only managers with a leader can list; without them, the host's networks are shown. */
async function swarmNetworks(
  swarm: SwarmNetworksBackend,
  signal: AbortSignal,
): Promise<readonly SwarmNetwork[] | undefined> {
  try {
    return await control(swarm.list('network', {}, signal))
  } catch (error) {
    if (isUnreachable(error)) return undefined
    throw error
  }
}

function isUnreachable(error: unknown): boolean {
  return error instanceof ShoalError && (error.kind === 'unavailable' || error.kind === 'deadline-exceeded')
}
