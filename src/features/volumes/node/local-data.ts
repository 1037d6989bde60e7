import { join } from 'node:path'
import type { Labels } from '../../../api/swarm/labels/label-values.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import { dataEpoch } from '../../../api/swarm/volume/data-epoch.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { messageOf } from '../../../base/errors.ts'
import { EXPIRES_LABEL, MARK_FILE } from '../../../../agent/engine/volume/kept-volumes.ts'
import type { VolumeRecord } from '../../../../agent/engine/volume/volume-records.ts'
import { isPlain } from './inventory.ts'
import type { OwnerMark, OwnerMarks } from './owner-marks.ts'
import { dataFolderOf, ownDiskOf, refuseOwnDisk, removeUnused, setAside } from './set-aside.ts'
import type { TreeStore } from './tree-store.ts'
import { writersOf, type VolumeHost } from './volume-host.ts'

/**
 * ready: the local volume holds the record's data. unused: it has none yet. gone: the record should be dropped, since a
 * user removed the volume or gave it a driver. waits, missing: see `why`.
 */
export type DataState =
  | { readonly kind: 'ready' | 'unused' | 'gone' }
  | { readonly kind: 'waits' | 'missing'; readonly why: string }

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
    const isOwn = mark?.id === volume.id && mark.isRetired !== true
    if (isOwn && mark.epoch > epoch) return { kind: 'waits', why: 'its record is outdated' }
    if (isOwn && mark.epoch === epoch) return this.#finish(volume, mark)
    // A user waits for this, and must hear of every obstacle.
    if (volume.source !== undefined)
      return this.#take(volume, volume.source).catch((error: unknown) => missing(messageOf(error)))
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
    if (record !== undefined) await setAside(this.#host, volume, mark)
    await this.#host.engine.volumes.create({ Name: name, Labels: { ...(note?.labels ?? labels) } })
    const next = { id: volume.id, epoch, ...(note === undefined ? { isBlank: true } : { installing: volume.treeId }) }
    await this.#marks.set(name, next)
    return this.#finish(volume, next)
  }

  /** Makes the volume that a user has chosen the data of this epoch. */
  async #take(volume: Volume, source: string): Promise<DataState> {
    const { engine } = this.#host
    const name = volumeName(volume)
    const chosen = engine.volumeIndex.find(source)
    if (chosen === undefined || !isPlain(chosen) || !this.#host.files.exists(dataFolderOf(this.#host, source)))
      return missing(`the chosen volume ${source} is gone`)
    const mark = { id: volume.id, epoch: dataEpoch(volume), ...(source !== name && { taking: source }) }
    if (source !== name) {
      const [writer] = await writersOf(this.#host, [name, source])
      if (writer !== undefined) return missing(`the chosen data is taken when container ${writer.name} has stopped`)
      for (const each of [name, source]) refuseOwnDisk(this.#host, each)
      if (engine.volumeIndex.find(name) !== undefined) await setAside(this.#host, volume, this.#marks.get(name))
      const { [EXPIRES_LABEL]: _expires, ...labels } = chosen.labels ?? {}
      await engine.volumes.create({ Name: name, Labels: labels })
    }
    await this.#marks.set(name, mark)
    return this.#finish(volume, mark)
  }

  /** Notes that a task is about to write to the volume. */
  async markUsed(volume: Volume): Promise<void> {
    const name = volumeName(volume)
    const mark = this.#marks.get(name)
    const hasOwnDisk = ownDiskOf(this.#host, name) !== undefined
    if (mark !== undefined && (mark.isBlank === true || hasOwnDisk !== (mark.hasOwnDisk ?? false)))
      await this.#marks.set(name, { id: mark.id, epoch: mark.epoch, ...(hasOwnDisk && { hasOwnDisk }) })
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
    if (volume.source === name && volume.nodeId === this.#host.nodeId) return true
    const writers = await writersOf(this.#host, [name])
    // No grace period: whatever they acknowledge from now on is lost.
    for (const { id, service } of writers) if (service !== '') await engine.containers.kill(id).catch(() => undefined)
    if (writers.length > 0) return false
    if (mark.isRetired !== true) {
      await setAside(this.#host, volume, mark)
      await this.#marks.set(name, { id: mark.id, epoch: mark.epoch, isBlank: true, isRetired: true })
    }
    if (volume.nodeId === this.#host.nodeId || !(await this.#host.files.isEmpty(dataFolderOf(this.#host, name))))
      return true
    await removeUnused(this.#host, name)
    if (engine.volumeIndex.find(name) === undefined) this.#marks.drop(name)
    return true
  }

  /** Completes the installation of a tree, also after a crash in the middle. */
  async #finish(volume: Volume, mark: OwnerMark): Promise<DataState> {
    const name = volumeName(volume)
    const data = dataFolderOf(this.#host, name)
    const { installing, taking } = mark
    if (installing !== undefined || taking !== undefined) {
      const tree =
        taking === undefined ? this.#trees.dataOf(volume.id, installing ?? '') : dataFolderOf(this.#host, taking)
      if (this.#host.files.exists(tree)) this.#host.files.rename(tree, data)
      await this.#host.files.syncFolder(join(this.#host.volumesFolder, name))
      await this.#marks.set(name, { id: mark.id, epoch: mark.epoch })
      this.#host.engine.eventLog.publish('volume', 'install', name, { driver: 'local', origin: volume.origin })
      if (taking !== undefined) await this.#dropEmptied(taking)
    }
    if (mark.hasOwnDisk === true && ownDiskOf(this.#host, name) === undefined && (await this.#host.files.isEmpty(data)))
      return missing(`the disk that was mounted at ${data} is not there`)
    return this.#host.files.exists(data) ? { kind: 'ready' } : missing(`the folder ${data} is gone`)
  }

  /** Containers that refer to it keep it as an empty volume, which must not pass for a service's data. */
  async #dropEmptied(name: string): Promise<void> {
    if (this.#host.engine.volumeIndex.find(name) === undefined) return
    this.#host.files.remove(join(this.#host.volumesFolder, name, MARK_FILE))
    this.#host.files.makeFolderSync(dataFolderOf(this.#host, name), 0o755)
    await removeUnused(this.#host, name)
  }

  #whyMissing(name: string, record: VolumeRecord | undefined, mark: OwnerMark | undefined): string {
    if (record === undefined || !this.#host.files.exists(dataFolderOf(this.#host, name)))
      return `${this.#host.volumesFolder} has no such volume (is its disk mounted?)`
    if (mark?.isRetired === true) return 'it was set aside when the volume went on without this node'
    const whose = mark === undefined ? 'has no mark of the cluster' : 'holds other data'
    const command = `shoal volume use ${name} --node ${this.#host.hostname}`
    return `the volume of that name ${whose}; \`${command}\` accepts it as it is`
  }
}

function missing(why: string): DataState {
  return { kind: 'missing', why }
}
