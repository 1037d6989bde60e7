import type { LocalVolumes } from '../volume/local-volumes.ts'
import { isUp } from './record/container-record.ts'
import type { ContainerTable } from './record/container-table.ts'

/** The host paths that a container may write to through its volumes and bind mounts. */
export interface WrittenPaths {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly paths: readonly string[]
  /** Differs between the runs of a container, each of which mounts its paths anew. */
  readonly startedAt: string
  /** Undefined while the container runs, or waits for its restart. */
  readonly endedMs: number | undefined
}

/** Lists the containers that have such paths. It reads only memory, so a hung mount cannot block it. */
export function writtenPaths(table: ContainerTable, volumes: Pick<LocalVolumes, 'pathOf'>): readonly WrittenPaths[] {
  return table.all().flatMap(({ id, state, record: { name, config, mounts } }) => {
    const paths = mounts
      .filter(({ Type, RW }) => RW && (Type === 'bind' || Type === 'volume'))
      // A plugin tells a volume's path only when it mounts it.
      .map(({ Name, Source }) => (Name && volumes.pathOf(Name, id)) || Source)
      .filter(path => path !== '')
    if (paths.length === 0) return []
    const endedMs = isUp(state) || state.status === 'restarting' ? undefined : Date.parse(state.finishedAt)
    return { name, labels: config.Labels ?? {}, paths, startedAt: state.startedAt, endedMs }
  })
}
