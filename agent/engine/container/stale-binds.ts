import type { Launcher } from '../runtime/launcher.ts'
import type { BindSources } from './create/bind-sources.ts'
import type { ContainerTable } from './record/container-table.ts'

/** Names the running containers that got a folder of dockerd at their start, and would get ours now. */
export function staleBindWarnings(table: ContainerTable, binds: BindSources, launcher: Launcher): readonly string[] {
  return table.all().flatMap(({ id, record }) =>
    record.mounts
      .filter(({ Type, Source }) => Type === 'bind' && (binds.ownFolder(Source) ?? Source) !== Source)
      .filter(({ Source }) => launcher.specOf(id)?.mounts.some(({ source }) => source === Source))
      .map(
        ({ Source }) =>
          `WARNING: Container ${record.name} still sees dockerd's old files in ${Source}. Restart it to get the ` +
          'current ones; for a task: shoal service update --force SERVICE',
      ),
  )
}
