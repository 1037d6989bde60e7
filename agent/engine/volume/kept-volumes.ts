import { join } from 'node:path'
import { expiryNowMs, jumpOf, type Clock } from '../../../src/base/clock.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { EventLog } from '../event-log.ts'
import type { VolumeFiles } from './volume-files.ts'
import type { VolumeRecord, VolumeRecords } from './volume-records.ts'

/** A marker file next to the data of a volume that a service has used. It stays when the host leaves the cluster. */
export const MARK_FILE = 'owner.json'
/**
 * Label of a volume that holds another volume's replaced or removed data. Its value is when it will be deleted, or
 * `never`.
 */
export const EXPIRES_LABEL = 'shoal.set-aside.expires'
const KEPT_MS = 7 * 24 * 3_600_000
/** Leaves room for a suffix in a file name. */
const BASE_LENGTH_MAX = 230

/** Returns the volumes among `names` that the cluster still needs, or all of them if it cannot be reached. */
export type FindNeeded = (names: readonly string[]) => Promise<readonly string[]>

export interface KeptVolumesOptions {
  readonly root: string
  readonly files: VolumeFiles
  readonly index: Pick<VolumeRecords, 'find' | 'save'>
  readonly create: (name: string, labels: Readonly<Record<string, string>>) => Promise<unknown>
  readonly remove: (name: string, despite: readonly string[]) => Promise<void>
  readonly events: Pick<EventLog, 'publish'>
  readonly clock: Clock
  readonly logger: Logger
}

/** Protects volumes that hold services' data: prunes skip them, and removed data is set aside instead of deleted. */
export class KeptVolumes {
  readonly #options: KeptVolumesOptions
  #findNeeded: FindNeeded | undefined

  constructor(options: KeptVolumesOptions) {
    this.#options = options
  }

  /** Registers a callback through which the cluster protects further volumes, until the result is disposed. */
  registerFindNeeded(findNeeded: FindNeeded): Disposable {
    this.#findNeeded = findNeeded
    return { [Symbol.dispose]: () => void (this.#findNeeded === findNeeded && (this.#findNeeded = undefined)) }
  }

  isMarked(name: string): boolean {
    return this.#options.files.exists(join(this.#options.root, name, MARK_FILE))
  }

  /** The names of the volumes among `records` that a prune must skip. They can only be removed by name. */
  async among(records: readonly VolumeRecord[]): Promise<ReadonlySet<string>> {
    const nowMs = expiryNowMs(this.#options.clock)
    const named = records.filter(({ anonymous }) => !anonymous)
    const kept = new Set(
      named.filter(record => this.isMarked(record.name) || (expiryOf(record) ?? 0) > nowMs).map(({ name }) => name),
    )
    const undecided = named.map(({ name }) => name).filter(name => !kept.has(name))
    return new Set([...kept, ...((undecided.length > 0 && (await this.#findNeeded?.(undecided))) || [])])
  }

  /** Saves the volume's record again, in case somebody has deleted its folder. */
  async rewrite(name: string): Promise<void> {
    const record = this.#options.index.find(name)
    if (record !== undefined) await this.#options.index.save(record)
  }

  /** Removes a volume even though these containers refer to it; they will never start again. @throws `volume-in-use` */
  async removeDespite(name: string, containerIds: readonly string[]): Promise<void> {
    await this.#options.remove(name, containerIds)
  }

  /**
   * Moves the folder `data` into the new volume `NAME.SUFFIX`, which is deleted after a week, or never with
   * `isForGood`.
   */
  async setAside(aside: Readonly<{ name: string; suffix: string; data: string; isForGood: boolean }>): Promise<void> {
    const { root, files, index, create, events, clock, logger } = this.#options
    const first = `${aside.name.slice(0, BASE_LENGTH_MAX)}.${aside.suffix}`
    let name = first
    for (let count = 2; index.find(name) !== undefined; count++) name = `${first}-${count}`
    // By a clock that is behind, the week would be over as soon as it is corrected.
    const nowMs = clock.nowMs() - Math.min(0, jumpOf(clock))
    const expires = aside.isForGood ? 'never' : new Date(nowMs + KEPT_MS).toISOString()
    await create(name, { [EXPIRES_LABEL]: expires })
    files.rename(aside.data, join(root, name, '_data'))
    await files.syncFolder(join(root, name))
    events.publish('volume', 'set-aside', aside.name, { driver: 'local', as: name, expires })
    logger.info('data of a volume is set aside', { volume: aside.name, as: name, expires })
  }
}

/** When data that was set aside is deleted: Infinity for never, undefined for other volumes. */
export function expiryOf({ labels }: VolumeRecord): number | undefined {
  const text = labels?.[EXPIRES_LABEL]
  return text === undefined ? undefined : Date.parse(text) || Infinity
}
