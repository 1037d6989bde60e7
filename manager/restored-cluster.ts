import { make } from '../src/api/codec/codec.ts'
import type { NodeAvailability } from '../src/api/generated/specs.ts'
import { noteLostManagers } from './bootstrap-cluster.ts'
import type { ObjectStore } from './store/object-store.ts'

/** A saved state from which a manager starts a new cluster. */
export interface RestoredState {
  /** The SnapshotRecords of SaveState. Read once. */
  readonly records: () => AsyncIterable<Uint8Array>
  readonly availability: NodeAvailability
  /** Time for workers to get the managers' new addresses and to register; until then they count as running. */
  readonly workerGraceMs: number
}

/**
 * Adapts a restored state to this manager: adds this node, makes the former managers workers (their raft group is
 * gone), and gives workers time to register while their tasks count as running. Does nothing if the state already has
 * this node.
 */
export async function adoptRestoredState(
  store: ObjectStore,
  options: { readonly nodeId: string; readonly nowMs: number } & Pick<RestoredState, 'availability' | 'workerGraceMs'>,
): Promise<void> {
  const { nodeId, nowMs, availability, workerGraceMs } = options
  await store.update(tx => {
    if (tx.get('node', nodeId) !== undefined) return
    noteLostManagers(tx, nowMs)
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
