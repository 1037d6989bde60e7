import { make } from '../../src/api/codec/codec.ts'
import { versionNeeded, withVersions } from '../../src/api/swarm/capability.ts'
import type { ClusterVolumeSpec } from '../../src/api/generated/cluster-volumes.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import { isTaskDesired } from '../../src/api/swarm/task-state.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { validateClusterVolumeSpec } from '../../src/api/swarm/validate-cluster-volume.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { blobNameOf } from '../store/blob-versions.ts'
import { usersOf, volumeNameOf } from '../store/cluster-volume-users.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { findObject } from '../store/find-object.ts'
import { managersWithout } from '../store/outdated-managers.ts'

/** Stores a cluster volume, which the leader then asks its plugin to create. */
export function createClusterVolume(tx: StoreTx, id: string, spec: ClusterVolumeSpec): void {
  validateClusterVolumeSpec(spec)
  refuseOlderManagers(tx)
  const taken = tx.findByName('clustervolume', spec.annotations?.name ?? '')
  if (taken !== undefined) {
    const state = taken.isRemoved ? 'is still being deleted' : 'already exists'
    throw new ShoalError('already-exists', 'name-conflict', `volume ${volumeNameOf(taken)} ${state}`)
  }
  const secrets = Object.fromEntries(Object.entries(spec.secrets).map(([key, ref]) => [key, secretNameOf(tx, ref)]))
  tx.create('clustervolume', make('ClusterVolume', { id, spec: { ...spec, secrets } }))
}

/** Changes the availability, the only field that the Engine API updates. */
export function updateClusterVolume(tx: StoreTx, { id, version, spec }: UpdateObjectRequest): void {
  const volume = findObject(tx, 'clustervolume', id)
  if (volume.spec === undefined || spec?.clustervolume === undefined) throw invalidSpec('Spec must not be empty')
  tx.update('clustervolume', {
    ...volume,
    meta: make('Meta', { ...volume.meta, version }),
    spec: { ...volume.spec, availability: spec.clustervolume.availability },
  })
}

/**
 * Marks the volume for deletion by its plugin. With `force` the cluster forgets it without any call to the controller,
 * as in Docker.
 * @throws ShoalError `volume-in-use` (conflict)
 */
export function removeClusterVolume(tx: StoreTx, ref: string, force: boolean): void {
  const volume = findObject(tx, 'clustervolume', ref)
  // A normal deletion waits for stopping tasks. Force does not wait, so any task on a ready node blocks it.
  const users = usersOf(tx, volume.id).filter(task =>
    force
      ? tx.get('node', task.nodeId)?.status?.state === 'ready'
      : isTaskDesired(task) && tx.get('service', task.serviceId) !== undefined,
  )
  if (users.length > 0) {
    const services = new Set(users.map(task => task.serviceAnnotations?.name ?? task.serviceId))
    throw new ShoalError(
      'conflict',
      'volume-in-use',
      `volume ${volumeNameOf(volume)} is still in use by ${[...services].join(', ')}: remove the service, or run ` +
        `"docker volume update --availability drain ${volumeNameOf(volume)}"`,
    )
  }
  if (force) tx.remove('clustervolume', volume.id)
  else if (!volume.isRemoved) tx.update('clustervolume', { ...volume, isRemoved: true })
}

/** @throws ShoalError `in-use` (invalid-argument): the plugin needs the secret until the volume is deleted */
export function refuseSecretOfVolume(view: StoreView, name: string): void {
  const user = view.list('clustervolume').find(({ spec }) => Object.values(spec?.secrets ?? {}).includes(name))
  if (user !== undefined)
    throw new ShoalError('invalid-argument', 'in-use', `secret '${name}' is in use by the volume ${volumeNameOf(user)}`)
}

/** Volumes refer to secrets by name, so that the plugin gets the newest version. */
function secretNameOf(view: StoreView, ref: string): string {
  const secret = view.get('secret', ref) ?? (ref === '' ? undefined : view.findByName('secret', ref))
  if (secret === undefined) throw new ShoalError('invalid-argument', 'reference-not-found', `secret not found: ${ref}`)
  if ((secret.spec?.driver?.name ?? '') !== '')
    throw invalidSpec(`secret ${ref} comes from a driver: a cluster volume needs a secret with data of its own`)
  return blobNameOf(secret)
}

function refuseOlderManagers(view: StoreView): void {
  const older = managersWithout(view, 'cluster-volumes')
  if (older.length === 0) return
  throw new ShoalError(
    'failed-precondition',
    'no-cluster-volumes-yet',
    `cluster volumes need ${versionNeeded('cluster-volumes')} on all managers: upgrade ${withVersions(older)}`,
  )
}
