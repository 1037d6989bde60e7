import type { Service, Task } from '../../../api/generated/objects.ts'
import type { CreateOneOffRequest } from '../../../api/generated/one-offs.ts'
import { isTaskDesired, isTaskLive, serviceMode } from '../../../api/swarm/task-state.ts'
import { isNamedBy, isSticky, plainVolumeMounts } from '../../../api/swarm/volume/sticky-mounts.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { ShoalError } from '../../../base/errors.ts'
import { findObject } from '../../../../manager/store/find-object.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { isPrimary } from '../../../../manager/store/volume-records.ts'

/** The replica whose data a one-off task gets. */
export interface Replica {
  readonly slot: number
  /** Empty: the scheduler chooses, and follows the slot's sticky volumes. */
  readonly nodeId: string
}

/**
 * Chooses among the slots that have a task or data, since the scheduler would give any other a new volume.
 * @throws ShoalError `one-off-refused` (failed-precondition), `object-not-found`
 */
export function chooseReplica(view: StoreView, service: Service, request: CreateOneOffRequest): Replica {
  const nodeId = request.node === '' ? '' : findObject(view, 'node', request.node).id
  const [tasks, stored] = [tasksOf(view, service), replicasWithData(view, service)]
  const known = [...stored.filter(({ slot }) => tasks.some(task => task.slot === slot)), ...tasks, ...stored]
  const fitting = known.filter(({ slot }) => slot === (request.slot ?? slot))
  if (request.slot !== undefined && fitting.length === 0)
    throw new ShoalError(
      'failed-precondition',
      'one-off-refused',
      `service ${service.spec?.annotations?.name} has neither a task nor data in slot ${request.slot}`,
    )
  const { slot } = fitting.find(each => each.nodeId === nodeId) ?? fitting[0] ?? { slot: firstSlotOf(service) }
  if (nodeId !== '' || !hasFilesOnNode(service) || stored.some(each => each.slot === slot)) return { slot, nodeId }
  return { slot, nodeId: tasks.find(task => task.slot === slot && task.nodeId !== '')?.nodeId ?? '' }
}

/** Those that are wanted first, then by slot, then the newest. */
function tasksOf(view: StoreView, service: Service): readonly Task[] {
  const rank = (task: Task): number => Number(isTaskDesired(task) && isTaskLive(task))
  const age = ({ meta }: Task): number => meta?.createdAtMs ?? 0
  return view
    .tasksOfService(service.id)
    .filter(({ desiredState }) => desiredState !== 'remove')
    .toSorted((a, b) => rank(b) - rank(a) || a.slot - b.slot || age(b) - age(a))
}

/** The slots that are bound to sticky volumes, the primary volume's first. */
function replicasWithData(view: StoreView, service: Service): readonly Replica[] {
  const mounts = plainVolumeMounts(service, service.spec?.task).filter(mount => isSticky(service, mount))
  if (mounts.length === 0) return []
  const name = service.spec?.annotations?.name
  return view
    .list('volume')
    .filter(volume => mounts.some(mount => isNamedBy(mount, volumeName(volume))))
    .flatMap(volume => volume.users.filter(user => user.service === name).map(({ slot }) => ({ ...volume, slot })))
    .sort((a, b) => Number(isPrimary(b)) - Number(isPrimary(a)) || a.slot - b.slot)
}

/** Whether it mounts files of its node that the scheduler does not follow. */
function hasFilesOnNode(service: Service): boolean {
  const sticky = plainVolumeMounts(service, service.spec?.task).filter(mount => isSticky(service, mount))
  return (service.spec?.task?.container?.mounts ?? []).some(
    mount => mount.type === 'bind' || (mount.type === 'volume' && mount.source !== '' && !sticky.includes(mount)),
  )
}

function firstSlotOf(service: Service): number {
  return serviceMode(service) === 'replicated' ? 1 : 0
}
