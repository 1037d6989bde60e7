import { defaultClusterSpec } from '../../api/swarm/default-cluster-spec.ts'
import { make } from '../../api/codec/codec.ts'
import type { ClusterInfo, SwarmSpec } from '../../api/engine/engine-json.ts'
import type { Swarm } from '../../api/engine/swarm-json.ts'
import type { Cluster, TlsInfo } from '../../api/generated/objects.ts'
import type { SigningCa } from '../../api/generated/control.ts'
import type { ClusterSpec, ExternalCa } from '../../api/generated/specs.ts'
import { annotationsToJson, driverFromJson, driverToJson, metaToJson } from './common.ts'
import { some, unsigned } from './json-value.ts'
import { tlsInfoToJson } from './node.ts'

/** Docker's default, also shown for a cluster that stores none. */
const DATA_PATH_PORT = 4789

/** The public part of the cluster: no keys, no tokens. */
export function clusterInfoToJson(cluster: Cluster, tlsInfo: TlsInfo | undefined): ClusterInfo {
  return {
    ID: cluster.id,
    ...metaToJson(cluster.meta),
    Spec: clusterSpecToJson(cluster.spec ?? defaultClusterSpec()),
    TLSInfo: tlsInfoToJson(tlsInfo),
    RootRotationInProgress: cluster.rootCa?.rotation !== undefined,
    DefaultAddrPool: some(cluster.addressPool) ?? null,
    SubnetSize: cluster.subnetSize || 24,
    DataPathPort: cluster.dataPathPort || DATA_PATH_PORT,
  }
}

/** GET /swarm, on managers only. */
export function swarmToJson(cluster: Cluster, tlsInfo: TlsInfo | undefined): Swarm {
  const tokens = cluster.rootCa?.joinTokens
  return {
    ...clusterInfoToJson(cluster, tlsInfo),
    JoinTokens: { Worker: tokens?.worker ?? '', Manager: tokens?.manager ?? '' },
  }
}

/**
 * Merges the settings of a request into `base`. Zero and absent values change nothing, as in Docker.
 * @throws ShoalError `invalid-json`
 */
export function mergeClusterSpec(base: ClusterSpec, json: SwarmSpec): ClusterSpec {
  const { Raft: raft, CAConfig: ca } = json
  return {
    ...base,
    annotations: {
      name: json.Name || base.annotations?.name || 'default',
      labels: json.Labels ?? base.annotations?.labels ?? {},
    },
    taskHistoryRetentionLimit: json.Orchestration?.TaskHistoryRetentionLimit ?? base.taskHistoryRetentionLimit,
    raft: make('RaftConfig', {
      ...base.raft,
      snapshotInterval: unsigned(raft?.SnapshotInterval, 'Raft.SnapshotInterval') || base.raft?.snapshotInterval,
      keepOldSnapshots: raft?.KeepOldSnapshots ?? base.raft?.keepOldSnapshots,
      logEntriesForSlowFollowers:
        unsigned(raft?.LogEntriesForSlowFollowers, 'Raft.LogEntriesForSlowFollowers') ||
        base.raft?.logEntriesForSlowFollowers,
      heartbeatTick: unsigned(raft?.HeartbeatTick, 'Raft.HeartbeatTick') || base.raft?.heartbeatTick,
      electionTick: unsigned(raft?.ElectionTick, 'Raft.ElectionTick') || base.raft?.electionTick,
    }),
    heartbeatPeriodNs: json.Dispatcher?.HeartbeatPeriod || base.heartbeatPeriodNs,
    nodeCertExpiryNs: ca?.NodeCertExpiry || base.nodeCertExpiryNs,
    caForceRotate: ca?.ForceRotate || base.caForceRotate,
    externalCas: ca === undefined || ca === null ? base.externalCas : (ca.ExternalCAs ?? []).map(externalCaFromJson),
    autoLockManagers: json.EncryptionConfig?.AutoLockManagers ?? base.autoLockManagers,
    logDriver:
      json.TaskDefaults?.LogDriver === undefined
        ? base.logDriver
        : make('Driver', driverFromJson(json.TaskDefaults.LogDriver) ?? {}),
  }
}

/** The root certificate in a request, with or without its key; undefined: none. */
export function signingCaFromJson({ CAConfig: ca }: SwarmSpec): SigningCa | undefined {
  const { SigningCACert: certPem = '', SigningCAKey: keyPem = '' } = ca ?? {}
  return certPem === '' && keyPem === '' ? undefined : { certPem, keyPem }
}

type ExternalCaJson = NonNullable<NonNullable<SwarmSpec['CAConfig']>['ExternalCAs']>[number]

function externalCaFromJson({ Protocol, URL: url, Options, CACert }: ExternalCaJson): ExternalCa {
  return { protocol: Protocol || 'cfssl', url: url ?? '', options: Options ?? {}, caCertPem: CACert ?? '' }
}

function externalCaToJson({ protocol, url, options, caCertPem }: ExternalCa): ExternalCaJson {
  return { Protocol: protocol as 'cfssl', URL: url, Options: options, CACert: caCertPem }
}

function clusterSpecToJson(spec: ClusterSpec): SwarmSpec {
  const { raft } = spec
  return {
    ...annotationsToJson(spec.annotations),
    Orchestration: { TaskHistoryRetentionLimit: spec.taskHistoryRetentionLimit },
    Raft: {
      SnapshotInterval: raft?.snapshotInterval ?? 0,
      KeepOldSnapshots: raft?.keepOldSnapshots ?? 0,
      LogEntriesForSlowFollowers: raft?.logEntriesForSlowFollowers ?? 0,
      ElectionTick: raft?.electionTick ?? 0,
      HeartbeatTick: raft?.heartbeatTick ?? 0,
    },
    Dispatcher: { HeartbeatPeriod: spec.heartbeatPeriodNs },
    CAConfig: {
      NodeCertExpiry: spec.nodeCertExpiryNs,
      ExternalCAs: some(spec.externalCas.map(externalCaToJson)),
      ForceRotate: some(spec.caForceRotate),
    },
    TaskDefaults: { LogDriver: driverToJson(spec.logDriver) },
    EncryptionConfig: { AutoLockManagers: spec.autoLockManagers },
  }
}
