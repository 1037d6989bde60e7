/** Replaces `volumes_from` with the mounts themselves, which then keep both services on one node like any others. */
import { posix } from 'node:path'
import type { MountModel, ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import { mapServices } from './map-services.ts'

/** By service: its `volumes_from`. */
export type VolumesFrom = Readonly<Record<string, readonly string[]>>

/** The services that `volumes_from` names, without a mode such as `:ro`. */
export function donorsOf({ volumes_from: entries = [] }: ServiceModel): readonly string[] {
  return entries.map(entry => entry.split(':')[0] ?? '')
}

export function isDonor({ services }: StackModel, name: string): boolean {
  return Object.values(services).some(service => donorsOf(service).includes(name))
}

/** The donors of a service, and theirs. */
export function allDonorsOf({ services }: StackModel, name: string): readonly string[] {
  const found = new Set(donorsOf(services[name] ?? {}))
  // The loop also visits the donors that it adds.
  for (const donor of found) for (const other of donorsOf(services[donor] ?? {})) found.add(other)
  return [...found]
}

/**
 * Adds the mounts of each service's donors. As in Docker, a service's own mount wins at a path, and then the last
 * donor's.
 * Call it when the donors' volumes have names.
 */
export function withInheritedMounts(model: StackModel): StackModel {
  const mountsOf = (name: string, visited: readonly string[]): readonly MountModel[] => {
    const { volumes = [], volumes_from: entries = [] } = visited.includes(name) ? {} : (model.services[name] ?? {})
    const inherited = entries.flatMap(entry => {
      const [donor = '', mode = ''] = entry.split(':')
      const shared = mountsOf(donor, [...visited, name]).filter(({ type }) => type !== 'tmpfs')
      return mode.split(',').includes('ro') ? shared.map(mount => ({ ...mount, read_only: true })) : shared
    })
    const byPath = new Map(inherited.map(mount => [pathOf(mount), mount]))
    for (const mount of volumes) byPath.delete(pathOf(mount))
    return [...volumes, ...byPath.values()]
  }
  return mapServices(model, (service, name) =>
    service.volumes_from === undefined ? service : { ...service, volumes: mountsOf(name, []) },
  )
}

function pathOf({ target = '' }: MountModel): string {
  return posix.resolve('/', target)
}

/** Takes `volumes_from` out of the model, since the conversion refuses it. */
export function splitVolumesFrom(model: StackModel): { readonly model: StackModel; readonly volumesFrom: VolumesFrom } {
  const entries = Object.entries(model.services).flatMap(([name, { volumes_from: from }]) =>
    from ? [[name, from] as const] : [],
  )
  return {
    model: mapServices(model, ({ volumes_from: _, ...service }) => service),
    volumesFrom: Object.fromEntries(entries),
  }
}
