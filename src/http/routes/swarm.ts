import { isDeepStrictEqual } from 'node:util'
import { make } from '../../api/codec/codec.ts'
import type { SwarmSpec } from '../../api/engine/engine-json.ts'
import type { SwarmInitRequest, SwarmJoinRequest } from '../../api/engine/swarm-json.ts'
import { WARNING_HEADER } from '../../api/engine/warning-header.ts'
import type { SigningCa } from '../../api/generated/control.ts'
import type { Cluster, TlsInfo } from '../../api/generated/objects.ts'
import type { ClusterSpec, NodeAvailability } from '../../api/generated/specs.ts'
import { defaultClusterSpec } from '../../api/swarm/default-cluster-spec.ts'
import { hasCode } from '../../base/errors.ts'
import { mergeClusterSpec, signingCaFromJson, swarmToJson } from '../convert/cluster.ts'
import { wordOf } from '../convert/json-value.ts'
import { objectVersion } from '../convert/object-version.ts'
import { control } from '../convert/rpc-error.ts'
import { SWARM_INIT, SWARM_JOIN, SWARM_SPEC, SWARM_UNLOCK } from '../json/swarm-shapes.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { empty, json, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { ControlBackend } from './control-backend.ts'

export interface SwarmAddresses {
  /** "host:port", empty: 0.0.0.0:2377. */
  readonly listenAddr: string
  /** Address or interface name; empty: chosen if there is exactly one candidate. */
  readonly advertiseAddr: string
  readonly dataPathAddr: string
  readonly availability: NodeAvailability
}
export interface SwarmInit extends SwarmAddresses {
  readonly spec: ClusterSpec
  /** The initial root; undefined: a new one. */
  readonly signingCa: SigningCa | undefined
  /** 0: the default. */
  readonly dataPathPort: number
  readonly addressPool: readonly string[]
  /** 0: the default. */
  readonly subnetSize: number
  readonly forceNewCluster: boolean
}
export interface SwarmJoin extends SwarmAddresses {
  readonly remoteAddrs: readonly string[]
  readonly joinToken: string
}

/** This node's swarm membership, created in src/daemon. Errors are ShoalErrors with Docker's messages. */
export interface SwarmBackend {
  /** @returns the node id */
  init(request: SwarmInit, signal: AbortSignal): Promise<string>
  join(request: SwarmJoin, signal: AbortSignal): Promise<void>
  /** @returns where the cluster's state was set aside, if it was */
  leave(force: boolean): Promise<string | undefined>
  unlock(key: string): Promise<void>
  /** The cluster's root certificate, parsed. */
  tlsInfo(cluster: Cluster): TlsInfo | undefined
}

const UPDATE_ATTEMPTS_MAX = 5

export type ClusterBackend = Pick<ControlBackend, 'list' | 'update'>

export function swarmRoutes(backend: SwarmBackend, cluster: ClusterBackend): readonly Route[] {
  return [
    route('GET', '/swarm', async ({ signal }) => {
      const object = await clusterOf(cluster, signal)
      return json(swarmToJson(object, backend.tlsInfo(object)))
    }),
    route('POST', '/swarm/init', async request => {
      const body = await request.json<SwarmInitRequest>(SWARM_INIT)
      const nodeId = await backend.init(readInit(body), request.signal)
      if (body.ForceNewCluster === true) await applyForcedSettings(cluster, body, request.signal)
      return json(nodeId)
    }),
    route('POST', '/swarm/join', async request => {
      const body = await request.json<SwarmJoinRequest>(SWARM_JOIN)
      await backend.join(
        { ...addressesOf(body), remoteAddrs: body.RemoteAddrs ?? [], joinToken: body.JoinToken ?? '' },
        request.signal,
      )
      return empty(200)
    }),
    route('POST', '/swarm/leave', async ({ query }) => {
      const keptIn = await backend.leave(query.flag('force'))
      return keptIn === undefined ? empty(200) : { ...empty(200), headers: { [WARNING_HEADER]: keptWarning(keptIn) } }
    }),
    route('POST', '/swarm/update', request => update(cluster, request)),
    route('GET', '/swarm/unlockkey', async ({ signal }) => {
      const { spec, unlockKey } = await clusterOf(cluster, signal)
      return json({ UnlockKey: spec?.autoLockManagers === true ? unlockKey : '' })
    }),
    route('POST', '/swarm/unlock', async request => {
      const { UnlockKey = '' } = await request.json<{ readonly UnlockKey?: string }>(SWARM_UNLOCK)
      await backend.unlock(UnlockKey)
      return empty(200)
    }),
  ]
}

function keptWarning(folder: string): string {
  // A header can only hold ASCII.
  const path = folder.replace(/[^ -~]/g, '?')
  return (
    `the cluster's state, with its secrets, keys and images, stays on that node for a week, in ${path}. ` +
    `To delete it sooner, run there: rm -r '${path}'`
  )
}

async function update(backend: ClusterBackend, request: ApiRequest): Promise<Reply<void>> {
  const { query, signal } = request
  const version = objectVersion(query.text('version'), 'swarm')
  const body = await request.json<SwarmSpec>(SWARM_SPEC)
  const cluster = await clusterOf(backend, signal)
  await control(
    backend.update(
      {
        kind: 'cluster',
        id: cluster.id,
        version,
        spec: mergeClusterSpec(cluster.spec ?? defaultClusterSpec(), body),
        signingCa: signingCaFromJson(body),
        rotateWorkerToken: query.flag('rotateWorkerToken'),
        rotateManagerToken: query.flag('rotateManagerToken'),
        rotateUnlockKey: query.flag('rotateManagerUnlockKey'),
      },
      signal,
    ),
  )
  return empty(200)
}

/** A forced new cluster keeps its settings, and gets those of the request in addition. */
async function applyForcedSettings(
  backend: ClusterBackend,
  body: SwarmInitRequest,
  signal: AbortSignal,
): Promise<void> {
  const signingCa = signingCaFromJson(body.Spec ?? {})
  const empty = mergeClusterSpec(make('ClusterSpec', {}), {})
  if (signingCa === undefined && isDeepStrictEqual(withInitSettings(empty, body), empty)) return
  for (let attempt = 1; ; attempt++) {
    const { id, meta, spec = defaultClusterSpec() } = await clusterOf(backend, signal)
    const change = { id, version: meta?.version ?? 0, spec: withInitSettings(spec, body), signingCa }
    const rotations = { rotateWorkerToken: false, rotateManagerToken: false, rotateUnlockKey: false }
    try {
      await backend.update({ kind: 'cluster', ...change, ...rotations }, signal)
      return
    } catch (error) {
      // The new leader is writing to the cluster object too.
      if (!hasCode(error, 'out-of-sequence') || attempt === UPDATE_ATTEMPTS_MAX) throw error
    }
  }
}

/**
 * Adds the settings of an init request. Clients send empty values for flags that were not given, so these remove
 * nothing. Old clients send AutoLockManagers outside the spec.
 */
function withInitSettings(base: ClusterSpec, { Spec, AutoLockManagers }: SwarmInitRequest): ClusterSpec {
  const spec = mergeClusterSpec(base, { ...Spec, Labels: { ...base.annotations?.labels, ...Spec?.Labels } })
  return {
    ...spec,
    externalCas: spec.externalCas.length > 0 ? spec.externalCas : base.externalCas,
    autoLockManagers: base.autoLockManagers || spec.autoLockManagers || AutoLockManagers === true,
  }
}

async function clusterOf(backend: ClusterBackend, signal: AbortSignal): Promise<Cluster> {
  const [cluster] = await control(backend.list('cluster', {}, signal))
  if (cluster === undefined) throw new Error('the swarm has no cluster object')
  return cluster
}

function readInit(body: SwarmInitRequest): SwarmInit {
  const base = defaultClusterSpec()
  // Raft's timing from the host's settings is applied later.
  const raft = make('RaftConfig', { ...base.raft, heartbeatTick: 0, electionTick: 0 })
  return {
    ...addressesOf(body),
    spec: withInitSettings({ ...base, raft }, body),
    signingCa: signingCaFromJson(body.Spec ?? {}),
    dataPathPort: body.DataPathPort ?? 0,
    addressPool: body.DefaultAddrPool ?? [],
    subnetSize: body.SubnetSize ?? 0,
    forceNewCluster: body.ForceNewCluster ?? false,
  }
}

function addressesOf(body: SwarmInitRequest | SwarmJoinRequest): SwarmAddresses {
  return {
    listenAddr: body.ListenAddr ?? '',
    advertiseAddr: body.AdvertiseAddr ?? '',
    dataPathAddr: body.DataPathAddr ?? '',
    availability: wordOf(body.Availability, ['active', 'pause', 'drain'], 'invalid Availability:') ?? 'active',
  }
}
