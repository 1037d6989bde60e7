import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { BuildCacheRecord } from '../../../src/api/engine/build-request.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { readJson, removeUnfinished, writeDurably } from '../../disk/durable-file.ts'
import { readBootId } from '../boot-id.ts'
import type { ImageStore } from '../../engine/image/image-store.ts'

/** Length of the ids that clients see. */
const ID_LENGTH = 25

/** The result of a step of a build, kept for later builds. */
export interface StepRecord {
  readonly key: string
  /** Id of the layer that the step made; null when it changed no file. */
  readonly layer: string | null
  readonly sizeBytes: number
  /** The instruction, such as "RUN make". */
  readonly description: string
  readonly createdMs: number
  readonly usedMs: number
  readonly uses: number
  /** Boot in which the layer was written; '' once it is synced to disk. */
  readonly bootId: string
}

interface PinnedRecord {
  record: StepRecord
  readonly unpin: () => Promise<void>
}

/** The build cache: results of steps by their keys, a file each. A record keeps its layer from being deleted. */
export class StepRecords {
  readonly #root: string
  readonly #store: ImageStore
  readonly #clock: Clock
  readonly #held = new Map<string, PinnedRecord>()
  readonly #writing = new Mutex()
  #bootId = ''

  constructor(root: string, store: ImageStore, clock: Clock) {
    this.#root = root
    this.#store = store
    this.#clock = clock
  }

  /**
   * Loads the records saved before the daemon started. Deletes those whose layer is missing, or was not synced to disk
   * before a reboot.
   */
  async open(): Promise<void> {
    this.#bootId = await readBootId()
    await mkdir(this.#root, { recursive: true, mode: 0o700 })
    await removeUnfinished(this.#root)
    for (const name of await readdir(this.#root)) {
      const record = await readJson<StepRecord>(join(this.#root, name)).catch(() => undefined)
      const isWhole =
        record !== undefined &&
        (record.bootId === '' || record.bootId === this.#bootId) &&
        (record.layer === null || (await this.#store.layers.get(record.layer)) !== undefined)
      if (isWhole) await this.#hold(record)
      else await rm(join(this.#root, name), { force: true })
    }
  }

  /** Looks up a cached step, and counts the lookup as a use. */
  find(key: string): StepRecord | undefined {
    const held = this.#held.get(key)
    if (held === undefined) return undefined
    held.record = { ...held.record, usedMs: this.#clock.nowMs(), uses: held.record.uses + 1 }
    return held.record
  }

  /** Keeps a layer from being deleted. @returns the unpin function; undefined if the layer is already gone */
  async pin(layer: string): Promise<(() => Promise<void>) | undefined> {
    const release = await this.#store.pin([layer])
    if ((await this.#store.layers.get(layer)) !== undefined) return release
    await release()
    return undefined
  }

  /** @param keeps if false, the record is returned without being stored */
  async add(record: Pick<StepRecord, 'key' | 'layer' | 'description'>, keeps: boolean): Promise<StepRecord> {
    const nowMs = this.#clock.nowMs()
    const { layer } = record
    const fresh = { ...record, createdMs: nowMs, usedMs: nowMs, uses: 1, bootId: this.#bootId }
    if (!keeps) return { ...fresh, sizeBytes: 0 }
    const unpin = await this.#store.pin(layer === null ? [] : [layer])
    const stored = layer === null ? { sizeBytes: 0 } : await this.#store.layers.get(layer)
    if (stored === undefined) {
      await unpin()
      throw new ShoalError(
        'unavailable',
        'layer-gone',
        'an image with the same layer was removed while it was built; build again',
      )
    }
    const whole = { ...fresh, sizeBytes: stored.sizeBytes }
    const before = this.#held.get(record.key)
    this.#held.set(record.key, { record: whole, unpin })
    await this.#write(whole)
    await before?.unpin()
    return whole
  }

  /** Makes the records of all finished steps survive a power failure. */
  async sync(): Promise<void> {
    const fresh = [...this.#held.values()].filter(({ record }) => record.bootId !== '')
    if (fresh.length === 0) return
    await this.#store.layers.sync()
    for (const held of fresh) {
      held.record = { ...held.record, bootId: '' }
      if (this.#held.get(held.record.key) === held) await this.#write(held.record)
    }
  }

  list(): readonly BuildCacheRecord[] {
    return [...this.#held.values()].map(({ record }) => ({
      ID: idOf(record),
      Type: 'regular',
      Description: record.description,
      InUse: false,
      Shared: record.layer !== null && this.#isInImage(record.layer),
      Size: record.sizeBytes,
      CreatedAt: new Date(record.createdMs).toISOString(),
      LastUsedAt: new Date(record.usedMs).toISOString(),
      UsageCount: record.uses,
    }))
  }

  /** Removes records by the ids that clients see, and the layers that nothing else uses. */
  async remove(ids: ReadonlySet<string>): Promise<void> {
    for (const [key, { record, unpin }] of this.#held) {
      if (!ids.has(idOf(record))) continue
      this.#held.delete(key)
      await rm(join(this.#root, `${key}.json`), { force: true })
      await unpin()
    }
  }

  #isInImage(layer: string): boolean {
    return this.#store.all().some(image => image.diffIds.includes(layer))
  }

  async #hold(record: StepRecord): Promise<void> {
    const unpin = await this.#store.pin(record.layer === null ? [] : [record.layer])
    this.#held.set(record.key, { record, unpin })
  }

  async #write(record: StepRecord): Promise<void> {
    const path = join(this.#root, `${record.key}.json`)
    await this.#writing.run(() => writeDurably(path, JSON.stringify(record), { sync: false }))
  }
}

function idOf({ key }: StepRecord): string {
  return key.slice(0, ID_LENGTH)
}
