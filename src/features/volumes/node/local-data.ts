import { join } from 'node:path'
import { EXPIRES_LABEL, expiryOf, MARK_FILE } from '../../../../agent/engine/volume/kept-volumes.ts'
import { hasFolderOwner, sentRecordPath } from '../../../../agent/engine/volume/sent-record.ts'
import type { VolumeRecord } from '../../../../agent/engine/volume/volume-records.ts'
import { NOTHING_SENT, type SentFiles } from '../../../api/engine/sent-files.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import type { VolumeInventory } from '../../../api/generated/volumes.ts'
import type { Labels } from '../../../api/swarm/labels/label-values.ts'
import { diskNotMounted } from '../../../api/engine/missing-disk.ts'
import { DATA_FOLDER_LABEL } from '../../../api/swarm/stack.ts'
import { dataEpoch } from '../../../api/swarm/volume/data-epoch.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { requiredCheckpointMs, timeText } from '../../../api/swarm/volume/volume-state.ts'
import { messageOf } from '../../../base/errors.ts'
import type { OwnerMark, OwnerMarks } from './owner-marks.ts'
import {
  dataFolderOf,
  dedicatedMountOf,
  refuseDedicatedMount,
  removeVolumeIfUnused,
  setAsideVolumeData,
} from './set-aside.ts'
import type { TreeStore } from './tree-store.ts'
import { containersMounting, type VolumeHost } from './volume-host.ts'

/**
 * The state of a volume's data on this node.
 * - ready: the local volume holds the data that the cluster's record describes.
 * - unused: the volume has no data yet.
 * - gone: the record should be dropped, since a user removed the volume or gave it a driver.
 * - waits, missing: the data is not usable yet, or was not found; see `why`.
 */
export type DataState =
  | { readonly kind: 'ready' | 'unused' | 'gone' }
  | { readonly kind: 'waits' | 'missing'; readonly why: string }

/** Reconciles this node's local volumes with the cluster's volume records. Calls must not overlap. */
export class LocalVolumeReconciler {
  readonly #host: VolumeHost
  readonly #marks: OwnerMarks
  readonly #trees: TreeStore

  constructor(host: VolumeHost, marks: OwnerMarks, trees: TreeStore) {
    this.#host = host
    this.#marks = marks
    this.#trees = trees
  }

  /**
   * Ensures that a volume owned by this node holds the data of its current epoch (generation).
   * @param labels set if a task is about to mount the volume; a volume without data is then created with these labels
   */
  async provide(volume: Volume, labels?: Labels): Promise<DataState> {
    const name = volumeName(volume)
    if (this.#marks.removed.includes(volume.id)) return { kind: 'gone' }
    const disk = await this.#host.engine.disks.findMissing(dataFolderOf(this.#host, name))
    if (disk !== undefined) return { kind: volume.hasData ? 'missing' : 'waits', why: diskNotMounted(disk) }
    // A disk that has just been mounted may have the volume.
    if (this.#host.engine.volumeIndex.find(name) === undefined) await this.#host.engine.volumeIndex.refresh()
    if (this.#marks.isOutdated) return { kind: 'waits', why: 'its disk has just been mounted' }
    const record = this.#host.engine.volumeIndex.find(name)
    const mark = this.#marks.get(name)
    const epoch = dataEpoch(volume)
    if (record !== undefined && !isPlainLocalVolume(record))
      return volume.epoch === 0
        ? { kind: 'gone' }
        : missingDataState(`a volume ${name} with a driver or options is in its place`)
    const isOwn = mark?.id === volume.id && mark.isRetired !== true
    if (isOwn && mark.epoch > epoch) return { kind: 'waits', why: 'its record is outdated' }
    if (isOwn && mark.epoch === epoch) return this.#confirm(volume, mark)
    // Report any error as missing data, so that it reaches the user who is waiting in `volume use`.
    if (volume.source !== undefined)
      return this.#adopt(volume, volume.source).catch((error: unknown) => missingDataState(messageOf(error)))
    if (!volume.hasData && labels === undefined) return { kind: 'unused' }
    if (volume.epoch === 0) {
      if (volume.hasData && record === undefined) return { kind: 'gone' }
      await this.#host.engine.volumes.create({ Name: name, Labels: { ...labels } })
      if (record === undefined && labels?.[DATA_FOLDER_LABEL] !== undefined) await this.#setSent(name, NOTHING_SENT)
      const isBlank = record === undefined || (mark?.isBlank === true && !volume.hasData)
      await this.#marks.set(name, { id: volume.id, epoch, isBlank })
      return { kind: 'ready' }
    }
    const metadata = await this.#trees.metadataOf(volume.id, volume.treeId)
    if (volume.hasData && metadata === undefined) return missingDataState(this.#whyMissing(name, record, mark))
    const [writer] = await containersMounting(this.#host, [name])
    if (writer !== undefined) return { kind: 'waits', why: `container ${writer.name} uses other data of that name` }
    if (record !== undefined) await setAsideVolumeData(this.#host, volume, mark)
    await this.#host.engine.volumes.create({ Name: name, Labels: { ...(metadata?.labels ?? labels) } })
    if (metadata?.sent !== undefined) await this.#setSent(name, metadata.sent)
    const next = {
      id: volume.id,
      epoch,
      ...(metadata === undefined ? { isBlank: true } : { installing: volume.treeId }),
    }
    await this.#marks.set(name, next)
    return this.#finishInstall(volume, next)
  }

  #setSent(name: string, sent: SentFiles): Promise<void> {
    return this.#host.files.writeJson(sentRecordPath(dataFolderOf(this.#host, name)), sent)
  }

  /** Checks that the data is as new as the leader knows it, and advances its checkpoint. */
  async #confirm(volume: Volume, mark: OwnerMark): Promise<DataState> {
    const name = volumeName(volume)
    const [ownMs, knownMs] = [mark.checkpointMs ?? 0, requiredCheckpointMs(volume)]
    if (ownMs < knownMs)
      return missingDataState(
        `its disk has gone back to before ${timeText(knownMs)}, as after a reset to a snapshot ` +
          `(\`shoal volume use ${name} --node ${this.#host.hostname}\` accepts the older data)`,
      )
    const state = await this.#finishInstall(volume, mark)
    const [installed, checkpointMs] = [this.#marks.get(name), checkpointOf(volume)]
    // A full disk must not keep the data from being used or saved.
    if (state.kind === 'ready' && installed !== undefined && checkpointMs > ownMs)
      await this.#marks
        .set(name, { ...installed, checkpointMs })
        .catch((err: unknown) => this.#host.logger.warn('cannot advance the mark of a volume', { name, err }))
    return state
  }

  /** Adopts the data of the local volume `source`, which a user selected with `volume use`. */
  async #adopt(volume: Volume, source: string): Promise<DataState> {
    const { engine } = this.#host
    const name = volumeName(volume)
    const chosen = engine.volumeIndex.find(source)
    if (
      chosen === undefined ||
      !isPlainLocalVolume(chosen) ||
      !this.#host.files.exists(dataFolderOf(this.#host, source))
    )
      return missingDataState(`the chosen volume ${source} is gone`)
    const mark = { id: volume.id, epoch: dataEpoch(volume), ...(source !== name && { taking: source }) }
    if (source !== name) {
      const [writer] = await containersMounting(this.#host, [name, source])
      if (writer !== undefined)
        return missingDataState(`the chosen data is taken when container ${writer.name} has stopped`)
      for (const each of [name, source]) refuseDedicatedMount(this.#host, each)
      if (engine.volumeIndex.find(name) !== undefined)
        await setAsideVolumeData(this.#host, volume, this.#marks.get(name))
      const { [EXPIRES_LABEL]: _expires, ...labels } = chosen.labels ?? {}
      await engine.volumes.create({ Name: name, Labels: labels })
    }
    await this.#marks.set(name, mark)
    return this.#finishInstall(volume, mark)
  }

  /** Records in the owner mark that a task is about to write to the volume. */
  async markUsed(volume: Volume): Promise<void> {
    const name = volumeName(volume)
    const mark = this.#marks.get(name)
    const hasOwnDisk = dedicatedMountOf(this.#host, name) !== undefined
    if (mark !== undefined && (mark.isBlank === true || hasOwnDisk !== (mark.hasOwnDisk ?? false)))
      await this.#marks.set(name, {
        id: mark.id,
        epoch: mark.epoch,
        checkpointMs: mark.checkpointMs,
        ...(hasOwnDisk && { hasOwnDisk }),
      })
  }

  /**
   * Sets this node's outdated data aside after the volume was moved, restored or failed over.
   * @returns false while containers still use it
   */
  async retire(volume: Volume): Promise<boolean> {
    const { engine } = this.#host
    const name = volumeName(volume)
    const mark = this.#marks.get(name)
    if (mark?.id !== volume.id || mark.epoch >= volume.epoch) return true
    if (volume.source === name && volume.nodeId === this.#host.nodeId) return true
    const writers = await containersMounting(this.#host, [name])
    // Kill the tasks without a grace period: any write that they acknowledge from now on is lost.
    for (const { id, service } of writers) if (service !== '') await engine.containers.kill(id).catch(() => undefined)
    if (writers.length > 0) return false
    if (mark.isRetired !== true) {
      await setAsideVolumeData(this.#host, volume, mark)
      await this.#marks.set(name, { id: mark.id, epoch: mark.epoch, isBlank: true, isRetired: true })
    }
    if (volume.nodeId === this.#host.nodeId || !(await this.#host.files.isEmpty(dataFolderOf(this.#host, name))))
      return true
    await removeVolumeIfUnused(this.#host, name)
    if (engine.volumeIndex.find(name) === undefined) this.#marks.drop(name)
    return true
  }

  /** Renames staged or adopted data into the volume. Also resumes an installation that a crash interrupted. */
  async #finishInstall(volume: Volume, mark: OwnerMark): Promise<DataState> {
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
      if (taking !== undefined) await this.#removeAdoptedSource(taking)
    }
    if (
      mark.hasOwnDisk === true &&
      dedicatedMountOf(this.#host, name) === undefined &&
      (await this.#host.files.isEmpty(data))
    )
      return missingDataState(`the disk that was mounted at ${data} is not there`)
    return this.#host.files.exists(data) ? { kind: 'ready' } : missingDataState(`the folder ${data} is gone`)
  }

  /**
   * Removes a volume whose data was adopted by another. If containers still refer to it, it stays as an empty volume,
   * without its owner mark so that it is not mistaken for a service's data.
   */
  async #removeAdoptedSource(name: string): Promise<void> {
    if (this.#host.engine.volumeIndex.find(name) === undefined) return
    this.#host.files.remove(join(this.#host.volumesFolder, name, MARK_FILE))
    this.#host.files.makeFolderSync(dataFolderOf(this.#host, name), 0o755)
    await removeVolumeIfUnused(this.#host, name)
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

/** A copy counts from its start too, since the node may be gone by the time that it is complete. */
function checkpointOf({ copying, copies, backups }: Volume): number {
  return Math.max(copying?.startedAtMs ?? 0, backups?.last?.atMs ?? 0, ...copies.map(({ atMs }) => atMs))
}

function missingDataState(why: string): DataState {
  return { kind: 'missing', why }
}

/** Maximum number of volumes reported to the leader. Further volumes are still sticky once a task has used them. */
const REPORTED_VOLUMES_MAX = 5_000

export function isPlainLocalVolume({ driver, options }: VolumeRecord): boolean {
  return driver === undefined && Object.keys(options ?? {}).length === 0
}

/** Lists this node's named volumes for the leader, which uses the list to schedule tasks where their data is. */
export async function takeInventory(host: VolumeHost, marks: OwnerMarks): Promise<VolumeInventory> {
  const named = host.engine.volumeIndex.all().filter(({ anonymous }) => !anonymous)
  const ids = new Map(marks.entries().map(([name, mark]) => [name, mark.isBlank === true ? undefined : mark.id]))
  const listed = named
    .toSorted((a, b) => Number(ids.has(b.name)) - Number(ids.has(a.name)))
    .slice(0, REPORTED_VOLUMES_MAX)
  const hasData = (name: string): boolean =>
    (!ids.has(name) || ids.get(name) !== undefined) && host.files.exists(dataFolderOf(host, name))
  const plain = listed.filter(record => isPlainLocalVolume(record) && hasData(record.name))
  const unmarked = plain.filter(({ name }) => !ids.has(name))
  const empty: string[] = []
  for (const { name } of unmarked) if (await isVolumeEmpty(host, name)) empty.push(name)
  const setAside = unmarked.flatMap(record => {
    const atMs = expiryOf(record)
    return atMs === undefined ? [] : [[record.name, atMs === Infinity ? 0 : atMs] as const]
  })
  return {
    plain: plain.map(({ name }) => name),
    foreign: listed.filter(record => !isPlainLocalVolume(record)).map(({ name }) => name),
    empty,
    marks: Object.fromEntries(plain.flatMap(({ name }) => (ids.has(name) ? [[name, ids.get(name) ?? '']] : []))),
    setAside: Object.fromEntries(setAside),
  }
}

/** Whether a volume that was reported as empty has files now. Must be polled, since there is no event for it. */
export async function hasEmptyVolumeGainedFiles(host: VolumeHost, { empty }: VolumeInventory): Promise<boolean> {
  for (const name of empty) if (!(await isVolumeEmpty(host, name))) return true
  return false
}

/** Whether the volume is still unfilled. An unreadable folder counts as not empty, since it may hold data. */
async function isVolumeEmpty(host: VolumeHost, name: string): Promise<boolean> {
  const data = dataFolderOf(host, name)
  return (await host.files.isEmpty(data).catch(() => false)) && !(await hasFolderOwner(host.files, data))
}
