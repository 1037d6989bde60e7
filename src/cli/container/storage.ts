import { resolve } from 'node:path'
import type { ContainerConfig, HostConfig } from '../../api/engine/engine-json.ts'
import { size, text, texts, toggle, type FlagValues } from '../command/flag.ts'
import { mountOf } from './mounts.ts'
import { nonEmpty, badValue, objectOf } from './values.ts'

export const STORAGE_FLAGS = {
  mount: texts('Attach a mount: type=bind|volume|tmpfs|image,source=…,target=…', { value: 'mount' }),
  'read-only': toggle("Mount the container's root filesystem read-only"),
  'shm-size': size('Size of /dev/shm, such as 128m'),
  'storage-opt': texts('Storage driver option'),
  tmpfs: texts('Mount a tmpfs: PATH[:OPTIONS]'),
  volume: texts('Mount a volume or a path of this host: [SOURCE:]TARGET[:OPTIONS]', { short: 'v' }),
  'volume-driver': text('Volume driver for the volumes of --volume'),
  'volumes-from': texts('Mount the volumes of another container: CONTAINER[:ro]'),
}

/** @param folder base of relative paths */
export function storageOf(
  flags: FlagValues<typeof STORAGE_FLAGS>,
  folder: string,
): { readonly config: ContainerConfig; readonly host: HostConfig } {
  for (const given of flags.volume) checkVolume(given)
  const [withSource, anonymous] = [flags.volume.filter(hasSource), flags.volume.filter(given => !hasSource(given))]
  return {
    config: { Volumes: Object.fromEntries(anonymous.map(path => [path, {}])) },
    host: {
      Binds:
        nonEmpty([...new Set(withSource)].map(given => given.replace(/^\.[^:]*/, path => resolve(folder, path)))) ??
        null,
      Mounts: flags.mount.map(given => mountOf(given, folder)),
      ReadonlyRootfs: flags['read-only'],
      ShmSize: flags['shm-size'] ?? 0,
      StorageOpt: objectOf(flags['storage-opt']),
      Tmpfs: Object.fromEntries(
        flags.tmpfs.map(given => {
          const at = given.indexOf(':')
          return at < 0 ? [given, ''] : [given.slice(0, at), given.slice(at + 1)]
        }),
      ),
      VolumeDriver: flags['volume-driver'] ?? '',
      VolumesFrom: nonEmpty(flags['volumes-from']) ?? null,
    },
  }
}

function hasSource(given: string): boolean {
  return given.includes(':')
}

function checkVolume(given: string): void {
  const parts = given.split(':')
  if (given === '' || parts.slice(0, 2).some(part => part === ''))
    throw badValue('volume', given, 'it is [SOURCE:]TARGET[:OPTIONS], such as ./data:/data:ro')
}
