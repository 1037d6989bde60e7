import type { ClusterVolumeSpec } from '../../src/api/generated/cluster-volumes.ts'
import type { StackChange } from '../../src/api/generated/stacks.ts'
import { createClusterVolume } from '../control/cluster-volume-commands.ts'
import type { StoreTx } from '../store/object-store.ts'
import { isSameContent } from '../control/same-content.ts'
import { withErrorPrefix, stackChange } from './stack-change.ts'

/** Fields that a deployment cannot change. The availability belongs to `volume update`. */
const IMMUTABLE_VOLUME_FIELDS = [
  'driver',
  'group',
  'access',
  'requisite',
  'preferred',
  'requiredBytes',
  'limitBytes',
] as const

/** Creates a cluster volume. An existing one is not changed, because it holds data. */
export function applyClusterVolume(tx: StoreTx, wanted: ClusterVolumeSpec, newId: string): StackChange {
  const name = wanted.annotations?.name ?? ''
  const existing = tx.findByName('clustervolume', name)
  if (existing === undefined || existing.isRemoved) {
    withErrorPrefix(`volume ${name}`, () => createClusterVolume(tx, newId, wanted))
    return stackChange({ kind: 'clustervolume', action: 'create', id: newId, name, after: { clustervolume: wanted } })
  }
  const problems = IMMUTABLE_VOLUME_FIELDS.every(field => isSameContent(existing.spec?.[field], wanted[field]))
    ? []
    : ['the volume exists with other settings, which stay: give it another name to get a new, empty volume']
  return stackChange({ kind: 'clustervolume', action: 'none', id: existing.id, name, problems })
}
