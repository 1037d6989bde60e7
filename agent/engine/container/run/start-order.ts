import type { ContainerRecord } from '../record/container-record.ts'
import { bridgeLinks } from '../record/bridge-links.ts'

type Startable = Pick<ContainerRecord, 'id' | 'hostConfig' | 'endpoints'>

/**
 * Start order of containers at the daemon's start: dependencies (network, pid, ipc, links, volumes) first, and static
 * addresses before dynamic ones, which could take them.
 * @param find a container by its name or id
 */
export function startOrder<T extends Startable>(
  containers: readonly T[],
  find: (ref: string) => T | undefined,
): readonly T[] {
  const ordered = new Set<T>()
  const visiting = new Set<T>()
  const visit = (container: T): void => {
    // Links and volumes may form a cycle.
    if (visiting.has(container)) return
    visiting.add(container)
    for (const other of dependenciesOf(container, find)) visit(other)
    ordered.add(container)
  }
  for (const container of containers) if (fixedAddresses(container).length > 0) visit(container)
  for (const container of containers) visit(container)
  return [...ordered]
}

/** Returns an empty list if a container's record is damaged. Starting that container reports the error (D-251). */
function emptyOnError<T>(read: () => readonly T[]): readonly T[] {
  try {
    return read()
  } catch {
    return []
  }
}

/** Containers that should start before this one. */
export function dependenciesOf<T extends Startable>(
  { hostConfig }: T,
  find: (ref: string) => T | undefined,
): readonly T[] {
  return emptyOnError(() => {
    const modes = [hostConfig.NetworkMode, hostConfig.PidMode, hostConfig.IpcMode]
    const refs = [
      ...modes.flatMap(mode => (mode?.startsWith('container:') === true ? [mode.slice('container:'.length)] : [])),
      ...bridgeLinks({ hostConfig }).map(link => link.target),
      ...(hostConfig.VolumesFrom ?? []).map(entry => entry.split(':')[0] ?? ''),
    ]
    return refs.flatMap(ref => find(ref) ?? [])
  })
}

/** Static addresses that the user chose. */
export function fixedAddresses({ endpoints }: Pick<ContainerRecord, 'endpoints'>): readonly string[] {
  return emptyOnError(() =>
    Object.values(endpoints).flatMap(({ IPAMConfig }) =>
      [IPAMConfig?.IPv4Address ?? '', IPAMConfig?.IPv6Address ?? ''].filter(address => address !== ''),
    ),
  )
}
