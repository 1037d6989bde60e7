import {
  databaseOf,
  isServerProcess,
  SINGLE_WRITER_LABEL,
  type Command,
  type Database,
} from '../../../src/api/engine/databases.ts'
import type { ContainerConfig, ContainerInspectResponse } from '../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { isSameData } from '../../../src/base/same-data.ts'
import type { Container } from './record/container.ts'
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

export interface DatabaseGuardDeps {
  readonly table: Pick<ContainerTable, 'all'>
  readonly imageConfigOf: (imageId: string) => ImageCommand | undefined
  /** The command lines of a container's processes. */
  readonly commandLinesIn: (container: Container) => Promise<readonly string[]>
}

type ImageCommand = Pick<ContainerConfig, 'Entrypoint' | 'Cmd'>
/** The command of a task's spec, in which `command` replaces the image's entrypoint. */
type SpecCommand = Readonly<Record<'command' | 'args', readonly string[]>>
type Inspected = Pick<ContainerInspectResponse, 'Config' | 'HostConfig' | 'Mounts'>

/**
 * Prevents a second database server from starting on a running one's files, if either is a task. The managers refuse
 * most such services, but only the host knows an image's default command, and sees standalone containers and processes.
 */
export class DatabaseGuard {
  readonly #deps: DatabaseGuardDeps
  readonly #starting = new Set<string>()

  constructor(deps: DatabaseGuardDeps) {
    this.#deps = deps
  }

  /** Runs `start`, unless the container would be a second server. @throws DatabaseInUse */
  async admit<T>(record: ContainerRecord, start: () => Promise<T>): Promise<T> {
    const database = this.#databaseIn(record)
    if (database === undefined) return start()
    const rivals = [...this.#deps.table.all()].filter(
      ({ id, record: other, state }) =>
        id !== record.id &&
        (isUp(state) || this.#starting.has(id)) &&
        [record, other].some(isTask) &&
        // An unknown script starts a server if it has done so in the other container.
        (database.isServer || hasSameCommand(record, other)) &&
        this.#databaseIn(other)?.files === database.files,
    )
    this.#starting.add(record.id)
    try {
      for (const rival of rivals)
        if (await this.#runsServer(rival, database.name)) throw new DatabaseInUse(rival.record, database)
      return await start()
    } finally {
      this.#starting.delete(record.id)
    }
  }

  async #runsServer(container: Container, product: string): Promise<boolean> {
    if (this.#databaseIn(container.record)?.isServer === true) return true
    const lines = await this.#deps.commandLinesIn(container)
    return lines.some(line => isServerProcess(line, product))
  }

  #databaseIn({ config, hostConfig, mounts, imageId }: ContainerRecord): Database | undefined {
    if (mounts.length === 0 || config.Labels?.[SINGLE_WRITER_LABEL] === 'false') return undefined
    const [own, image] = [commandOf(config), commandOf(this.#deps.imageConfigOf(imageId))]
    const overrides = {
      entrypoint: isSameData(own.entrypoint, image.entrypoint) ? [] : own.entrypoint,
      args: isSameData(own.args, image.args) ? [] : own.args,
    }
    return databaseIn({ Config: config, HostConfig: hostConfig, Mounts: mounts }, overrides)
  }
}

/** The database server that a task's container runs on a volume or host path, if any. */
export function serverIn(container: Inspected, spec: SpecCommand | undefined): Database | undefined {
  const database = databaseIn(container, { entrypoint: spec?.command ?? [], args: spec?.args ?? [] })
  return database?.isServer === true ? database : undefined
}

function databaseIn({ Config, HostConfig, Mounts }: Inspected, overrides: Command): Database | undefined {
  return databaseOf({
    image: Config?.Image ?? '',
    ...commandOf(Config),
    overrides,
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
}

function commandOf(config: ImageCommand | undefined | null): Command {
  return { entrypoint: [config?.Entrypoint ?? []].flat(), args: [config?.Cmd ?? []].flat() }
}

function hasSameCommand(a: ContainerRecord, b: ContainerRecord): boolean {
  return a.imageId === b.imageId && isSameData(commandOf(a.config), commandOf(b.config))
}
