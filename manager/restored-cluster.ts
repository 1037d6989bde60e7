import { make } from '../src/api/codec/codec.ts'
import type { NodeAvailability } from '../src/api/generated/specs.ts'
import { isKeptInTrial, withoutAutomation, withoutAutomationLabels } from '../src/api/swarm/labels/trial.ts'
import { dataEpoch, firstEpochOf, newIncarnation } from '../src/api/swarm/volume/data-epoch.ts'
import { noteLostManagers } from './bootstrap-cluster.ts'
import { recallClusterVolumes } from './csi/restored-volumes.ts'
import type { ObjectStore, StoreTx } from './store/object-store.ts'

/** A saved state from which a manager starts a new cluster. */
export interface RestoredState {
  /** The SnapshotRecords of SaveState. Read once. */
  readonly records: () => AsyncIterable<Uint8Array>
  readonly availability: NodeAvailability
  /** Time for workers to get the managers' new addresses and to register; until then they count as running. */
  readonly workerGraceMs: number
  /** A rehearsal beside the real cluster, in which nothing may act by itself. */
  readonly isTrial?: boolean | undefined
}

/**
 * Adapts a restored state to this manager: adds this node, makes the former managers workers (their raft group is
 * gone), and gives workers time to register while their tasks count as running. Does nothing if the state already has
 * this node.
 */
export async function adoptRestoredState(
  store: ObjectStore,
  options: { readonly nodeId: string; readonly nowMs: number } & Omit<RestoredState, 'records'>,
): Promise<void> {
  const { nodeId, nowMs, availability, workerGraceMs } = options
  await store.update(tx => {
    if (tx.get('node', nodeId) !== undefined) return
    noteLostManagers(tx, nowMs)
    beginIncarnation(tx, nowMs)
    if (options.isTrial === true) removeAutomation(tx)
    recallClusterVolumes(tx, nowMs)
    for (const known of tx.list('node')) {
      // Its volumes may be newer than the backup.
      const node = { ...known, hasUnknownVolumes: true }
      const isWorker = node.role === 'worker' && node.spec?.role !== 'manager'
      if (!isWorker)
        tx.update('node', {
          ...node,
          role: 'worker',
          ...(node.spec === undefined ? {} : { spec: { ...node.spec, role: 'worker' } }),
        })
      else if (node.status?.state !== 'down') tx.update('node', { ...node, expectedUntilMs: nowMs + workerGraceMs })
      else tx.update('node', node)
    }
    tx.create(
      'node',
      make('Node', {
        id: nodeId,
        role: 'manager',
        spec: { annotations: {}, role: 'manager', availability },
        status: { state: 'unknown' },
      }),
    )
  })
}

/** Separates this cluster's epochs and backups from those of the cluster that made the backup, which may still run. */
export function beginIncarnation(tx: StoreTx, nowMs: number): void {
  const cluster = tx.cluster()
  if (cluster === undefined) return
  const incarnation = newIncarnation(cluster.incarnations, nowMs)
  tx.update('cluster', { ...cluster, incarnations: [...cluster.incarnations, incarnation] })
  for (const volume of tx.list('volume'))
    tx.update('volume', {
      ...volume,
      history: { sharedEpoch: dataEpoch(volume), nextEpochMin: firstEpochOf(incarnation) },
    })
}

function removeAutomation(tx: StoreTx): void {
  const cluster = tx.cluster()
  if (cluster?.spec !== undefined) tx.update('cluster', { ...cluster, spec: withoutAutomationLabels(cluster.spec) })
  for (const resource of tx.list('resource')) if (!isKeptInTrial(resource)) tx.remove('resource', resource.id)
  for (const service of tx.list('service'))
    tx.update('service', { ...service, schedule: undefined, spec: service.spec && withoutAutomation(service.spec) })
  for (const volume of tx.list('volume'))
    tx.update('volume', { ...volume, backups: undefined, spec: volume.spec && withoutAutomationLabels(volume.spec) })
  // The cluster would detach these volumes from the real nodes.
  for (const { id } of tx.list('clustervolume')) tx.remove('clustervolume', id)
}
