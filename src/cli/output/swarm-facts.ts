import type { ClusterInfo, SwarmInfo } from '../../api/engine/engine-json.ts'
import { humanDuration } from '../../base/duration.ts'
import { indented, fact, factSection } from './facts.ts'

const NS_PER_MS = 1e6

/** The "Swarm" section of `info`: the host's membership, and on a manager the swarm's settings. */
export function swarmFacts(swarm: SwarmInfo): readonly string[] {
  const { LocalNodeState: state, Cluster: cluster } = swarm
  const first = `Swarm: ${state ?? 'inactive'}`
  if (state === undefined || state === null || state === 'inactive' || state === 'locked') return [first]
  const hasClusterInfo = swarm.ControlAvailable === true && (swarm.Error ?? '') === '' && state !== 'error'
  const managers = (swarm.RemoteManagers ?? []).map(({ Addr = '' }) => Addr).sort()
  return [
    first,
    ...indented([
      ...fact('NodeID', swarm.NodeID),
      ...fact('Error', swarm.Error),
      ...fact('Is Manager', swarm.ControlAvailable),
      ...(cluster && hasClusterInfo
        ? [
            ...fact('ClusterID', cluster.ID),
            ...fact('Managers', swarm.Managers),
            ...fact('Nodes', swarm.Nodes),
            ...clusterFacts(cluster),
          ]
        : []),
      ...fact('Node Address', swarm.NodeAddr),
      ...factSection('Manager Addresses', managers),
    ]),
  ]
}

function clusterFacts({ Spec, ...cluster }: ClusterInfo): readonly string[] {
  const { Raft, CAConfig: authority } = Spec ?? {}
  const certificate = (authority?.SigningCACert ?? '').trim()
  return [
    ...fact('Default Address Pool', (cluster.DefaultAddrPool ?? []).join('  ')),
    ...fact('SubnetSize', cluster.SubnetSize),
    ...fact('Data Path Port', cluster.DataPathPort || undefined),
    ...factSection(
      'Orchestration',
      fact('Task History Retention Limit', Spec?.Orchestration?.TaskHistoryRetentionLimit),
    ),
    ...factSection('Raft', [
      ...fact('Snapshot Interval', Raft?.SnapshotInterval),
      ...fact('Number of Old Snapshots to Retain', Raft?.KeepOldSnapshots),
      ...fact('Heartbeat Tick', Raft?.HeartbeatTick),
      ...fact('Election Tick', Raft?.ElectionTick),
    ]),
    ...factSection('Dispatcher', fact('Heartbeat Period', spanOf(Spec?.Dispatcher?.HeartbeatPeriod))),
    ...factSection('CA Configuration', [
      ...fact('Expiry Duration', spanOf(authority?.NodeCertExpiry)),
      ...fact('Force Rotate', authority?.ForceRotate),
      ...(certificate === '' ? [] : [`Signing CA Certificate: \n${certificate}\n`]),
      ...factSection(
        'External CAs',
        (authority?.ExternalCAs ?? []).map(({ Protocol, URL = '' }) => `  ${Protocol ?? ''}: ${URL}`),
      ),
    ]),
    ...fact('Autolock Managers', Spec?.EncryptionConfig?.AutoLockManagers),
    ...fact('Root Rotation In Progress', cluster.RootRotationInProgress),
  ]
}

function spanOf(nanoseconds: number | undefined): string {
  return humanDuration((nanoseconds ?? 0) / NS_PER_MS)
}
