import type { Task, Volume } from '../../../api/generated/objects.ts'
import { isComposeService, stackOf } from '../../../api/swarm/stack.ts'
import { settingsOf, SINGLE_WRITER_LABEL, volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { writable, writersOf, type VolumeHost } from './volume-host.ts'

export interface OtherWriters {
  /** Why the container must not start yet. */
  readonly obstacle?: string
  readonly warning?: string
}

/**
 * Looks at the containers that have a task's volumes, before its own starts.
 * @param wantedTaskIds containers of all other tasks are about to stop
 */
export async function checkOtherWriters(
  host: VolumeHost,
  { task, containerId }: { readonly task: Task; readonly containerId: string },
  { volumes, wantedTaskIds }: { readonly volumes: readonly Volume[]; readonly wantedTaskIds: readonly string[] },
): Promise<OtherWriters> {
  const others = (await writersOf(host, volumes.map(volumeName))).filter(({ id }) => id !== containerId)
  if (others.length === 0) return {}
  // The managers do not wait for tasks of a node that was down, or of a removed service. Two databases on the same
  // files would lose writes.
  const stopping = others.find(({ taskId }) => taskId !== '' && !wantedTaskIds.includes(taskId))
  if (stopping !== undefined) return { obstacle: `container ${stopping.name} has not stopped yet` }
  const { Image, Mounts } = await host.engine.containers.inspect(containerId)
  const shared = volumes
    .filter(volume => writable([volumeName(volume)], Mounts).length > 0)
    .flatMap(volume => {
      const [name, { hasSingleWriter }] = [volumeName(volume), settingsOf(volume)]
      return others.filter(({ writes }) => writes.includes(name)).map(other => ({ name, hasSingleWriter, other }))
    })
  const rival = shared.find(({ hasSingleWriter }) => hasSingleWriter === true)
  if (rival !== undefined)
    return { obstacle: `container ${rival.other.name} writes volume ${rival.name}, which has ${SINGLE_WRITER_LABEL}` }
  // `docker stack deploy` does not print the managers' warning about a renamed service.
  // Services of one Compose file share a volume on purpose.
  const project = isComposeService(task.serviceAnnotations) ? stackOf(task.serviceAnnotations) : undefined
  const twin = shared.find(
    ({ hasSingleWriter, other }) =>
      (project === undefined || other.stack !== project) &&
      hasSingleWriter === undefined &&
      other.imageId === Image &&
      ![task.serviceAnnotations?.name, ''].includes(other.service),
  )
  if (twin === undefined) return {}
  return {
    warning:
      `service ${twin.other.service} was writing volume ${twin.name} with the same image when this task started; ` +
      `remove it if it was renamed, or add the label ${SINGLE_WRITER_LABEL}=false`,
  }
}
