import { databaseOf, SINGLE_WRITER_LABEL, type Database } from '../../../src/api/engine/databases.ts'
import type { ContainerInspectResponse } from '../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { isTask, isUp, type ContainerRecord } from './record/container-record.ts'
import type { ContainerTable } from './record/container-table.ts'

export class DatabaseInUse extends ShoalError {
  /** The container that is already using the database's files. */
  readonly containerId: string

  constructor({ id, name }: ContainerRecord, database: Database) {
    super(
      'conflict',
      'database-in-use',
      `container ${name.replace(/^\//, '')} already runs ${database.name} on the files in ${database.mount.target}, ` +
        `and a second server would corrupt them. Stop it first, or add the label ${SINGLE_WRITER_LABEL}=false`,
    )
    this.containerId = id
  }
}

/**
 * Prevents a second database server from starting on a running one's files, if either is a task. The managers refuse
 * most such services, but only the host knows an image's default command, and sees standalone containers.
 */
export class DatabaseGuard {
  readonly #table: Pick<ContainerTable, 'all'>
  readonly #starting = new Set<string>()

  constructor(table: Pick<ContainerTable, 'all'>) {
    this.#table = table
  }

  /** Runs `start`, unless the container would be a second server. @throws DatabaseInUse */
  async admit<T>(record: ContainerRecord, start: () => Promise<T>): Promise<T> {
    const database = guardedServerIn(record)
    if (database === undefined) return start()
    for (const { id, record: other, state } of this.#table.all()) {
      const isRival = id !== record.id && (isUp(state) || this.#starting.has(id)) && [record, other].some(isTask)
      if (isRival && guardedServerIn(other)?.files === database.files) throw new DatabaseInUse(other, database)
    }
    this.#starting.add(record.id)
    return start().finally(() => this.#starting.delete(record.id))
  }
}

/** The database server that a container runs on a volume or host path, if any. */
export function serverIn({
  Config,
  HostConfig,
  Mounts,
}: Pick<ContainerInspectResponse, 'Config' | 'HostConfig' | 'Mounts'>): Database | undefined {
  const database = databaseOf({
    image: Config?.Image ?? '',
    entrypoint: [Config?.Entrypoint ?? []].flat(),
    args: [Config?.Cmd ?? []].flat(),
    env: Config?.Env ?? [],
    hostname: Config?.Hostname ?? '',
    mounts: (Mounts ?? [])
      .filter(({ Type, RW }) => RW !== false && (Type === 'volume' || Type === 'bind'))
      .map(({ Name, Source = '', Destination: target = '' }) => ({
        source: Name || Source,
        target,
        subpath:
          HostConfig?.Mounts?.find(({ Target }) => Target?.replace(/\/+$/, '') === target)?.VolumeOptions?.Subpath ??
          '',
      })),
  })
  return database?.isServer === true ? database : undefined
}

function guardedServerIn({ config, hostConfig, mounts }: ContainerRecord): Database | undefined {
  if (mounts.length === 0 || config.Labels?.[SINGLE_WRITER_LABEL] === 'false') return undefined
  return serverIn({ Config: config, HostConfig: hostConfig, Mounts: mounts })
}
