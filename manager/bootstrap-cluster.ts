import { make } from '../src/api/codec/codec.ts'
import { keepExposure } from '../src/api/swarm/http/traefik/exposure.ts'
import { defaultClusterSpec } from '../src/api/swarm/default-cluster-spec.ts'
import type { ClusterSpec, NodeAvailability } from '../src/api/generated/specs.ts'
import { parseJoinToken } from '../src/ca/join-token.ts'
import { DEFAULT_POOL } from '../src/base/address-pool.ts'
import { createId } from '../src/base/ids.ts'
import type { Random } from '../src/base/random.ts'
import { withEncryption } from './control/encrypt-network.ts'
import type { ObjectStore, StoreTx } from './store/object-store.ts'

/** Initial data of a new cluster, made by the daemon together with the first manager's certificate. */
export interface ManagerBootstrap {
  readonly rootCertPem: string
  readonly rootKeyPem: string
  readonly workerToken: string
  readonly managerToken: string
  /** The autolock key; empty or absent without autolock. */
  readonly unlockKey?: string
  /** CIDRs; empty: the default pool. */
  readonly addressPool: readonly string[]
  /** Prefix length of a network; 0: the default. */
  readonly subnetSize: number
  /** VXLAN UDP port; 0: the default. */
  readonly dataPathPort: number
  readonly availability?: NodeAvailability
  /** Settings that the user gave, in addition to the defaults. */
  readonly spec?: ClusterSpec
  /** The first manager's address is an IPv6 one (D-942). */
  readonly hasIpv6?: boolean
}

const SUBNET_SIZE_DEFAULT = 24
const DATA_PATH_PORT_DEFAULT = 4789

/**
 * Writes the first objects in one log entry: the cluster, its first node, the ingress network. Does nothing if they
 * exist.
 */
export async function bootstrapCluster(
  store: ObjectStore,
  random: Random,
  options: { readonly clusterId: string; readonly nodeId: string; readonly bootstrap: ManagerBootstrap },
): Promise<void> {
  const { clusterId, nodeId, bootstrap } = options
  const ingressId = createId(random)
  const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
  await store.update(tx => {
    if (tx.cluster() !== undefined) return
    tx.create(
      'cluster',
      make('Cluster', {
        id: clusterId,
        spec: keepExposure(undefined, {
          ...(bootstrap.spec ?? defaultClusterSpec()),
          annotations: { labels: {}, ...bootstrap.spec?.annotations, name: 'default' },
        }),
        rootCa: {
          certPem: bytes(bootstrap.rootCertPem),
          keyPem: bytes(bootstrap.rootKeyPem),
          certDigest: parseJoinToken(bootstrap.workerToken).rootDigest,
          joinTokens: { worker: bootstrap.workerToken, manager: bootstrap.managerToken },
        },
        unlockKey: bootstrap.unlockKey ?? '',
        addressPool: bootstrap.addressPool.length > 0 ? bootstrap.addressPool : [DEFAULT_POOL],
        subnetSize: bootstrap.subnetSize || SUBNET_SIZE_DEFAULT,
        dataPathPort: bootstrap.dataPathPort || DATA_PATH_PORT_DEFAULT,
        beganClosed: true,
      }),
    )
    tx.create(
      'node',
      make('Node', {
        id: nodeId,
        role: 'manager',
        spec: { annotations: {}, role: 'manager', availability: bootstrap.availability ?? 'active' },
        status: { state: 'unknown' },
      }),
    )
    tx.create(
      'network',
      make('Network', {
        id: ingressId,
        spec: withEncryption(
          tx,
          make('NetworkSpec', {
            annotations: { name: 'ingress' },
            driver: { name: 'overlay' },
            ingress: true,
            ipv6Enabled: bootstrap.hasIpv6,
          }),
        ),
      }),
    )
  })
}

/** Makes the other managers workers after a forced new cluster, which they are no raft members of. */
export async function demoteOtherManagers(store: ObjectStore, nodeId: string, nowMs: number): Promise<void> {
  await store.update(tx => {
    noteLostManagers(tx, nowMs)
    for (const node of tx.list('node')) {
      if (node.id === nodeId || (node.role === 'worker' && node.spec?.role !== 'manager')) continue
      tx.update('node', {
        ...node,
        role: 'worker',
        ...(node.spec === undefined ? {} : { spec: { ...node.spec, role: 'worker' } }),
      })
    }
  })
}

/** Records that a cluster of several managers is about to have one, for the trouble `single-manager`. */
export function noteLostManagers(tx: StoreTx, nowMs: number): void {
  const [cluster, managers] = [tx.cluster(), tx.list('node').filter(({ role }) => role === 'manager')]
  if (cluster !== undefined && managers.length > 1) tx.update('cluster', { ...cluster, managersLostAtMs: nowMs })
}
