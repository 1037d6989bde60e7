import { dirname, join } from 'node:path'
import { MARK_FILE } from '../../../../agent/engine/volume/kept-volumes.ts'
import { TREES_FOLDER, type VolumeRecord } from '../../../../agent/engine/volume/volume-records.ts'
import type { VolumeHost } from './volume-host.ts'

/**
 * A marker file that says which volume record and epoch (generation) a local volume's data belongs to. It is stored
 * next to the data, where containers cannot see it.
 */
export interface OwnerMark {
  /** Id of the volume's record in the cluster store. */
  readonly id: string
  readonly epoch: number
  /** Advances with each copy and backup. The leader stores it too, which exposes a disk that has gone back in time. */
  readonly checkpointMs?: number
  /** The volume holds nothing of value: no task has started with it yet, or its data was set aside. */
  readonly isBlank?: boolean
  /** A dedicated disk was mounted at the volume's data folder when a task last started. */
  readonly hasOwnDisk?: boolean
  /** The data was set aside, because a move, restore or failover made it outdated. */
  readonly isRetired?: boolean
  /** Id of the staged directory tree that is being renamed into this volume. */
  readonly installing?: string
  /** Another volume whose data is being renamed into place. */
  readonly taking?: string
}

/** Stores the ownership marker files of this node's volumes, and the ids of marked volumes that users have removed. */
export class OwnerMarks {
  readonly #host: VolumeHost
  #marks = new Map<string, { readonly mark: OwnerMark; readonly record: VolumeRecord }>()
  #removed: readonly string[] = []
  /** Of the engine's records, when the marks were read. */
  #generation = 0

  constructor(host: VolumeHost) {
    this.#host = host
  }

  get removed(): readonly string[] {
    return this.#removed
  }

  get isOutdated(): boolean {
    return this.#generation !== this.#host.engine.volumeIndex.generation
  }

  async open(): Promise<void> {
    const { engine, files, logger } = this.#host
    const read = <T>(path: string): Promise<T | undefined> =>
      files
        .readJson<T>(path)
        .catch((err: unknown) => void logger.error('cannot read the state of a volume', { path, err }))
    this.#generation = engine.volumeIndex.generation
    this.#removed = (await read<string[]>(this.#removedPath)) ?? []
    const marks = new Map<string, { readonly mark: OwnerMark; readonly record: VolumeRecord }>()
    for (const record of engine.volumeIndex.all()) {
      const mark = record.anonymous ? undefined : await read<OwnerMark>(this.#path(record.name))
      if (mark !== undefined) marks.set(record.name, { mark, record })
    }
    this.#marks = marks
  }

  /** Returns the volume's owner mark; undefined if it has none, or its folder was deleted outside the engine. */
  get(name: string): OwnerMark | undefined {
    const mark = this.#marks.get(name)?.mark
    return mark !== undefined && this.#host.files.exists(this.#path(name)) ? mark : undefined
  }

  entries(): readonly (readonly [name: string, mark: OwnerMark])[] {
    return [...this.#marks.keys()].flatMap(name => {
      const mark = this.get(name)
      return mark === undefined ? [] : [[name, mark] as const]
    })
  }

  async set(name: string, mark: OwnerMark): Promise<void> {
    const record = this.#host.engine.volumeIndex.find(name)
    await this.#host.files.writeJson(this.#path(name), mark)
    if (record !== undefined) this.#marks.set(name, { mark, record })
  }

  /** Forgets an owner mark, so that the volume's removal is not reported as a removal by a user. */
  drop(name: string): void {
    this.#marks.delete(name)
  }

  /**
   * Reads the marks again if a disk has come or gone, and records which marked volumes were removed through the API.
   * Unlike a lost disk, such a removal is intentional.
   */
  async refresh(): Promise<void> {
    const { volumeIndex } = this.#host.engine
    await volumeIndex.refresh()
    while (this.isOutdated) await this.open()
    const gone = [...this.#marks].filter(([name, { record }]) => volumeIndex.find(name) !== record)
    if (gone.length === 0) return
    for (const [name] of gone) this.#marks.delete(name)
    await this.#saveRemoved([...this.#removed, ...gone.flatMap(([, { mark }]) => (mark.isRetired ? [] : mark.id))])
  }

  /** Keeps only the removals that the leader has not applied yet. */
  async retainRemovals(ids: ReadonlySet<string>): Promise<void> {
    const left = this.#removed.filter(id => ids.has(id))
    if (left.length < this.#removed.length) await this.#saveRemoved(left)
  }

  async #saveRemoved(ids: readonly string[]): Promise<void> {
    // Update memory before the file, so that the removal reaches the leader even if the disk is full.
    this.#removed = ids
    await this.#host.files.makeFolder(dirname(this.#removedPath), 0o700)
    await this.#host.files.writeJson(this.#removedPath, ids)
  }

  get #removedPath(): string {
    return join(this.#host.volumesFolder, TREES_FOLDER, 'removed.json')
  }

  #path(name: string): string {
    return join(this.#host.volumesFolder, name, MARK_FILE)
  }
}
