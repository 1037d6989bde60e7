import { existsSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import type { Labels } from '../../src/api/swarm/label-values.ts'
import type { Volume } from '../../src/api/swarm/objects.ts'
import { dataEpoch } from '../../src/api/swarm/volume/data-epoch.ts'
import { volumeName } from '../../src/api/swarm/volume/volume-labels.ts'
import type { VolumeInventory } from '../../src/api/swarm/volumes.ts'
import { syncDirectory } from '../disk/durable-file.ts'
import type { VolumeRecord } from '../engine/volume/volume-records.ts'
import type { OwnerMark, OwnerMarks } from './owner-marks.ts'
import { dataFolderOf, EXPIRES_LABEL, isEmpty, removeUnused, setAside } from './set-aside.ts'
import type { TreeStore } from './tree-store.ts'
import { writersOf, type VolumeHost } from './volume-host.ts'

/** Bounds the report to the leader. Further volumes are still sticky once a task has used them. */
const INVENTORY_MAX = 5_000

/**
 * ready: the local volume holds the record's data. unused: it has none yet. gone: the record should be dropped, since a
 * user removed the volume or gave it a driver. waits, missing: see `why`.
 */
export type DataState =
  { readonly kind: 'ready' | 'unused' | 'gone' } | { readonly kind: 'waits' | 'missing'; readonly why: string }

/** Makes this node's local volumes agree with the cluster's records. One call at a time. */
export class LocalData {
  readonly #host: VolumeHost
  readonly #marks: OwnerMarks
  readonly #trees: TreeStore

  constructor(host: VolumeHost, marks: OwnerMarks, trees: TreeStore) {
    this.#host = host
    this.#marks = marks
    this.#trees = trees
  }

  inventory(): VolumeInventory {
    const named = this.#host.engine.volumeIndex
      .all()
      .filter(({ anonymous, labels }) => !anonymous && labels?.[EXPIRES_LABEL] === undefined)
      .slice(0, INVENTORY_MAX)
    return {
      plain: named.flatMap(record => (isPlain(record) && !this.#marks.get(record.name)?.isBlank ? record.name : [])),
      foreign: named.flatMap(record => (isPlain(record) ? [] : record.name)),
    }
  }

  /**
   * Gives a volume that this node owns the data of its epoch.
   * @param labels a task is about to mount it: a volume without data is created, with these labels
   */
  async provide(volume: Volume, labels?: Labels): Promise<DataState> {
    const name = volumeName(volume)
    const record = this.#host.engine.volumeIndex.find(name)
    const mark = this.#marks.get(name)
    const epoch = dataEpoch(volume)
    if (this.#marks.removed.includes(volume.id)) return { kind: 'gone' }
    if (record !== undefined && !isPlain(record))
      return volume.epoch === 0
        ? { kind: 'gone' }
        : missing(`a volume ${name} with a driver or options is in its place`)
    if (mark?.id === volume.id && mark.epoch > epoch) return { kind: 'waits', why: 'its record is outdated' }
    if (mark?.id === volume.id && mark.epoch === epoch) return this.#finish(volume, mark)
    if (!volume.hasData && labels === undefined) return { kind: 'unused' }
    if (volume.epoch === 0) {
      if (volume.hasData && record === undefined) return { kind: 'gone' }
      await this.#host.engine.volumes.create({ Name: name, Labels: { ...labels } })
      const isBlank = record === undefined || (mark?.isBlank === true && !volume.hasData)
      await this.#marks.set(name, { id: volume.id, epoch, isBlank })
      return { kind: 'ready' }
    }
    const note = await this.#trees.noteOf(volume.id, volume.treeId)
    if (volume.hasData && note === undefined) return missing(this.#whyMissing(name, record, mark))
    const [writer] = await writersOf(this.#host, [name])
    if (writer !== undefined) return { kind: 'waits', why: `container ${writer.name} uses other data of that name` }
    if (record !== undefined) await setAside(this.#host, name, mark)
    await this.#host.engine.volumes.create({ Name: name, Labels: { ...(note?.labels ?? labels) } })
    const next = { id: volume.id, epoch, ...(note === undefined ? { isBlank: true } : { installing: volume.treeId }) }
    await this.#marks.set(name, next)
    return this.#finish(volume, next)
  }

  /** Notes that a task is about to write to the volume. */
  async markUsed(volume: Volume): Promise<void> {
    const mark = this.#marks.get(volumeName(volume))
    if (mark?.isBlank === true) await this.#marks.set(volumeName(volume), { id: mark.id, epoch: mark.epoch })
  }

  /**
   * Takes the data of an earlier epoch out of use, after the volume went on without this node.
   * @returns false while containers still use it
   */
  async retire(volume: Volume): Promise<boolean> {
    const { engine } = this.#host
    const name = volumeName(volume)
    const mark = this.#marks.get(name)
    if (mark?.id !== volume.id || mark.epoch >= volume.epoch) return true
    const writers = await writersOf(this.#host, [name])
    // No grace period: whatever they acknowledge from now on is lost.
    for (const { id, service } of writers) if (service !== '') await engine.containers.kill(id).catch(() => undefined)
    if (writers.length > 0) return false
    if (mark.isBlank !== true) {
      await setAside(this.#host, name, mark)
      await this.#marks.set(name, { id: mark.id, epoch: mark.epoch, isBlank: true })
    }
    if (volume.nodeId === this.#host.nodeId || !(await isEmpty(dataFolderOf(this.#host, name)))) return true
    await removeUnused(this.#host, name)
    if (engine.volumeIndex.find(name) === undefined) this.#marks.drop(name)
    return true
  }

  /** Completes the installation of a tree, also after a crash in the middle. */
  async #finish(volume: Volume, mark: OwnerMark): Promise<DataState> {
    const name = volumeName(volume)
    const data = dataFolderOf(this.#host, name)
    if (mark.installing !== undefined) {
      const tree = this.#trees.dataOf(volume.id, mark.installing)
      if (existsSync(tree)) renameSync(tree, data)
      await syncDirectory(join(this.#host.volumesFolder, name))
      await this.#marks.set(name, { id: mark.id, epoch: mark.epoch })
      this.#host.engine.eventLog.publish('volume', 'install', name, { driver: 'local', origin: volume.origin })
    }
    return existsSync(data) ? { kind: 'ready' } : missing(`the folder ${data} is gone`)
  }

  #whyMissing(name: string, record: VolumeRecord | undefined, mark: OwnerMark | undefined): string {
    if (record === undefined || !existsSync(dataFolderOf(this.#host, name)))
      return `${this.#host.volumesFolder} has no such volume (is its disk mounted?)`
    const whose = mark === undefined ? 'has no mark of the cluster' : 'holds other data'
    return `the volume of that name ${whose}; \`shoal volume move ${name} --forget\` accepts it as it is`
  }
}

export function isPlain({ driver, options }: VolumeRecord): boolean {
  return driver === undefined && Object.keys(options ?? {}).length === 0
}

function missing(why: string): DataState {
  return { kind: 'missing', why }
}
