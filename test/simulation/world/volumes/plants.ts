import type { Plant } from '../feature.ts'
import { INVARIANT } from './data-model.ts'

export const VOLUME_PLANTS: readonly Plant[] = [
  {
    name: 'prune-sticky',
    what: 'a prune takes the volume of a service that has no container',
    invariant: INVARIANT,
    edits: [
      { file: 'agent/engine/volume/kept-volumes.ts', from: 'isMarked(name) {', to: 'isMarked(name) { return false;' },
      {
        file: 'src/features/volumes/manager/needed-data.ts',
        from: 'isMounted(name) || isFallback(name)',
        to: 'isFallback(name)',
      },
    ],
  },
  {
    name: 'scale-back-empty',
    what: 'scaling down keeps the replicas that run, whichever has the primary volume',
    invariant: INVARIANT,
    edits: [{ file: 'manager/orchestrator/slot-data.ts', from: 'mounts.length === 0', to: 'true' }],
  },
  {
    name: 'rename-two-writers',
    what: 'a renamed service is deployed beside the old one, on the same volume',
    invariant: INVARIANT,
    edits: [
      { file: 'manager/control/database-sharing.ts', from: 'leftBehind.includes(other.service.id)', to: 'false' },
    ],
  },
  {
    name: 'failover-untold',
    what: 'a failover loses writes, and no alert tells of it',
    invariant: 'AlertsOnce',
    edits: [{ file: 'manager/troubles/data-findings.ts', from: 'nowMs > atMs + EVENT_RETENTION_MS', to: 'true' }],
  },
  {
    name: 'lease-not-enforced',
    what: 'a node that is cut off keeps writing after its copy has taken over',
    invariant: INVARIANT,
    edits: [{ file: 'src/features/volumes/node/leases.ts', from: 'leaseMs / 1000', to: 'leaseMs' }],
  },
]
