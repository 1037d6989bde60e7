import type { Launcher } from '../runtime/launcher.ts'
import { isBindVolume } from '../volume/local-options.ts'
import type { VolumeRecords } from '../volume/volume-records.ts'
import { isSameFile, type BindSources } from './create/bind-sources.ts'
import type { ContainerMount } from './record/container-record.ts'
import type { ContainerTable } from './record/container-table.ts'

/**
 * Warns of running containers that still mount a folder in dockerd's data root, which a restart would redirect to ours.
 */
export function staleBindWarnings(
  table: ContainerTable,
  binds: BindSources,
  launcher: Launcher,
  volumes: Pick<VolumeRecords, 'find'>,
): readonly string[] {
  const staleSource = (id: string, { Type, Source, Name = '' }: ContainerMount): string | undefined => {
    const options = (Type === 'volume' && volumes.find(Name)?.options) || {}
    const folder = Type === 'bind' ? Source : isBindVolume(options) ? options['device'] : undefined
    const redirected = folder && binds.redirectedFolder(folder)
    if (!redirected || redirected === folder || !launcher.specOf(id)?.mounts.some(({ source }) => source === Source))
      return undefined
    return Type === 'bind' || !isSameFile(Source, redirected) ? folder : undefined
  }
  return table
    .all()
    .flatMap(({ id, record }) =>
      record.mounts
        .flatMap(mount => staleSource(id, mount) ?? [])
        .map(
          folder =>
            `WARNING: Container ${record.name} still sees dockerd's old files in ${folder}. Restart it to get the ` +
            'current ones; for a task: shoal service update --force SERVICE',
        ),
    )
}
