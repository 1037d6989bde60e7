import type { Volume } from '../../../api/generated/objects.ts'
import { isTaskDesired, stateOf } from '../../../api/swarm/task-state.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { activeSlots, isPrimary } from '../../../../manager/store/volume-records.ts'
import { liveTasksOf } from './volume-group.ts'

/**
 * Keeps one primary among the volumes of a name, judged by one that a service runs on: it succeeds a primary that was
 * removed, and records that do not say which is secondary yield to it once their slots are gone.
 * @returns the changed records
 */
export function tendPrimary(view: StoreView, volume: Volume): readonly Volume[] {
  const rivals = view.volumesNamed(volumeName(volume)).filter(other => other.id !== volume.id && isPrimary(other))
  if (isPrimary(volume) === (rivals.length === 0)) return []
  if (!liveTasksOf(view, [volume]).some(task => isTaskDesired(task) && stateOf(task) === 'running')) return []
  const { isSecondary: _promoted, ...promoted } = volume
  if (rivals.length === 0) return [promoted]
  const services = new Set(volume.users.map(({ service }) => service))
  return rivals
    .filter(({ users }) =>
      users.every(user => services.has(user.service) && !activeSlots(view, user.service).has(user.slot)),
    )
    .map(rival => ({ ...rival, isSecondary: true }))
}
