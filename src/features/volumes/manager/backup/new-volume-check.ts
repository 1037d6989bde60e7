import { findObject } from '../../../../../manager/store/find-object.ts'
import { isPrimary, volumesOfTask } from '../../../../../manager/store/volume-records.ts'
import type { Backup, BackupSearch } from '../../../../api/generated/backups.ts'
import type { Node, Volume } from '../../../../api/generated/objects.ts'
import { volumeName } from '../../../../api/swarm/volume/volume-labels.ts'
import { timeText } from '../../../../api/swarm/volume/volume-state.ts'
import { TaskGroup } from '../../../../base/async/task-group.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { withCurrentUsersAndSettings } from '../reconcile-settings.ts'
import type { VolumeServiceDeps } from '../volume-service.ts'
import { readRepositorySecret, repositorySecretNameOf } from './backup-jobs.ts'

type Search = (node: Node, search: BackupSearch, signal: AbortSignal) => Promise<readonly Backup[]>

/**
 * Keeps a new volume from starting empty if a lost cluster has left backups of it in the repository that its labels
 * name. A volume that this cluster has backed up and then removed was removed on purpose.
 */
export class NewVolumeCheck {
  readonly #deps: VolumeServiceDeps
  readonly #group: TaskGroup
  readonly #search: Search
  /** By volume id: whether its check is over. */
  readonly #checks = new Map<string, boolean>()

  constructor(deps: VolumeServiceDeps, group: TaskGroup, search: Search) {
    this.#deps = deps
    this.#group = group
    this.#search = search
  }

  /** @throws ShoalError `volume-not-ready` (unavailable) until the task's new volumes are checked */
  require(taskId: string): void {
    const view = this.#deps.store.view()
    for (const id of this.#checks.keys()) if (!isNew(view.get('volume', id))) this.#checks.delete(id)
    const task = view.get('task', taskId)
    const open = (task === undefined ? [] : volumesOfTask(view, task))
      .filter(volume => isNew(volume) && this.#checks.get(volume.id) !== true)
      .flatMap(volume => withCurrentUsersAndSettings(view, [volume]))
      .filter(volume => repositorySecretNameOf(view, volume) !== '')
    for (const volume of open.filter(({ id }) => !this.#checks.has(id))) {
      this.#checks.set(volume.id, false)
      this.#group.run('look for backups of a new volume', signal =>
        this.#check(volume, signal).finally(() => this.#checks.set(volume.id, true)),
      )
    }
    if (open.length > 0) throw new ShoalError('unavailable', 'volume-not-ready', 'its repository is being searched')
  }

  async #check(volume: Volume, signal: AbortSignal): Promise<void> {
    const { store } = this.#deps
    // A repository that is missing or cannot be read must not keep a new service from starting.
    const newest = (await this.#backupsOf(volume, signal).catch(() => [])).at(-1)
    const cluster = store.view().cluster()
    if (
      newest === undefined ||
      (newest.clusterId === cluster?.id && newest.incarnation === cluster.incarnations.at(-1))
    )
      return
    const missing =
      `it is new, but \`shoal volume restore ${volumeName(volume)}\` finds a backup of ` + timeText(newest.atMs)
    await store.update(tx => {
      const stored = tx.get('volume', volume.id)
      if (stored !== undefined && isNew(stored)) tx.update('volume', { ...stored, epoch: 1, missing })
    }, signal)
  }

  async #backupsOf(volume: Volume, signal: AbortSignal): Promise<readonly Backup[]> {
    const view = this.#deps.store.view()
    const settings = readRepositorySecret(view, repositorySecretNameOf(view, volume))
    const search = { id: volume.id, settings, volume: volumeName(volume), backupId: '' }
    return this.#search(findObject(view, 'node', volume.nodeId), search, signal)
  }
}

function isNew(volume: Volume | undefined): boolean {
  return volume?.epoch === 0 && !volume.hasData && isPrimary(volume)
}
