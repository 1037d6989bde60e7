/** The mounts in which a task keeps data that outlasts its container. */
import { databaseOf, type Database, type WritableMount } from '../../engine/databases.ts'
import type { Task } from '../../generated/objects.ts'
import type { ContainerSpec, Mount } from '../../generated/specs.ts'
import { isComposeReplica } from '../stack.ts'

const SYSTEM_PATH =
  /^\/(dev|proc|sys|run|var\/run|lib\/modules|etc\/(localtime|timezone|machine-id))(\/|$)|\.sock$|^\/$/

export type DataMount = Mount & WritableMount

/** Whether a path belongs to the host's system, and so holds no data of a service. */
export function isSystemPath(path: string): boolean {
  return SYSTEM_PATH.test(path)
}

/** The writable named volumes and host paths of a container. */
export function dataMountsOf(container: ContainerSpec | undefined): readonly Mount[] {
  return (container?.mounts ?? []).filter(
    ({ type, source, readOnly }) =>
      !readOnly && source !== '' && (type === 'bind' ? !isSystemPath(source) : type === 'volume' || type === 'cluster'),
  )
}

/**
 * Whether a task is a `shoal up` replica with persistent data. Such a task is treated like a Compose container: for
 * example, its replacements keep its host name.
 */
export function isStatefulReplica(task: Task): boolean {
  return isComposeReplica(task) && dataMountsOf(task.spec?.container).length > 0
}

/**
 * The database whose files a container spec mounts.
 * @param reported the server that a node has detected in the container, such as "Redis"
 */
export function databaseOfSpec(
  container: ContainerSpec | undefined,
  reported?: string,
): Database<DataMount> | undefined {
  const mounts = dataMountsOf(container).map(mount => ({ ...mount, subpath: mount.volume?.subpath ?? '' }))
  if (container === undefined || mounts.length === 0) return undefined
  return databaseOf({ ...container, entrypoint: container.command, mounts, reported })
}

/** The host names that constraints of the form `node.hostname==NAME` ask for. */
export function pinnedHosts(constraints: readonly string[] | undefined | null): readonly string[] {
  return (constraints ?? []).flatMap(text => /^node\.hostname *== *(.+)$/.exec(text)?.[1] ?? [])
}
