import type { WrittenPaths } from '../../../agent/engine/container/written-paths.ts'
import { followLinks } from '../../../agent/kernel/follow-links.ts'
import type { HostMount, KernelMounts } from '../../../agent/kernel/kernel.ts'
import type { TaskDiskShortage } from '../../api/generated/troubles.ts'
import { TASK_DISKS_MAX } from '../../api/swarm/trouble/host-troubles.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { shortageOf, spaceOf, type DiskSpace, type Shortage } from './disk-shortage.ts'
import { disksOf, mountOf } from './find-disks.ts'

const SERVICE_NAME_LABEL = 'com.docker.swarm.service.name'
/** How long a task's disks stay watched after its end. A full disk may be what ended it. */
const ENDED_TASK_MS = 3_600_000
/** A file system with a server is measured less often, since each measurement is a process and a request. */
const SERVER_INTERVAL_MS = 55_000
const SERVER_TIMEOUT_MS = 10_000
/** How soon a disk is found that was mounted, or made writable, while its containers ran. */
const FIND_INTERVAL_MS = 120_000

export interface TaskDiskWatchDeps {
  readonly dataRoot: string
  readonly containers: () => readonly WrittenPaths[]
  readonly mounts: Pick<KernelMounts, 'list' | 'measure' | 'readLink'>
  readonly clock: Pick<Clock, 'nowMs' | 'monotonicMs'>
  readonly logger: Logger
}

export interface TaskDisk extends DiskSpace {
  readonly mountPoint: string
}

interface WatchedDisk {
  readonly mount: HostMount
  /** Names of the services, and of the containers outside services, that write to it. */
  users: ReadonlySet<string>
  /** The last figures. They stay while a server is silent, which is no sign of more room. */
  space?: DiskSpace
  shortage?: Shortage | undefined
  /** When the next measurement is due; Infinity during one, so that a hung disk never has two. */
  dueMs: number
  hasFailed: boolean
}

/** Watches the file systems that containers write to, except the data root's, which has its own watch and cleanup. */
export class TaskDiskWatch {
  readonly #deps: TaskDiskWatchDeps
  /** By mount point. */
  #disks = new Map<string, WatchedDisk>()
  /** The runs of containers for which the disks were found. */
  #runs = ''
  #foundAtMs = 0

  constructor(deps: TaskDiskWatchDeps) {
    this.#deps = deps
  }

  /** The disks that have been measured. */
  get disks(): readonly TaskDisk[] {
    return [...this.#disks].flatMap(([mountPoint, { space }]) => (space === undefined ? [] : { mountPoint, ...space }))
  }

  /** The disks that are short of bytes or inodes, full ones first. */
  get shortages(): readonly TaskDiskShortage[] {
    return [...this.#disks]
      .flatMap(([mountPoint, { shortage, users }]) => (shortage ? { ...shortage, mountPoint, users: [...users] } : []))
      .sort((a, b) => Number(b.isFull) - Number(a.isFull))
      .slice(0, TASK_DISKS_MAX)
  }

  /** Measures the disks that are due. It never rejects, and may be called again while a disk has not answered. */
  async sample(): Promise<void> {
    const { clock, logger } = this.#deps
    try {
      this.#findDisks()
    } catch (err) {
      logger.debug('cannot find the disks that containers write to', { err })
    }
    const due = [...this.#disks.values()].filter(({ dueMs }) => dueMs <= clock.monotonicMs())
    await Promise.all(due.map(disk => this.#measure(disk)))
  }

  /** Seldom reads the mount table unless a container has started or ended, since a host with many has a long one. */
  #findDisks(): void {
    const { dataRoot, containers, mounts, clock } = this.#deps
    const writers = currentWriters(containers(), clock.nowMs())
    const runs = writers.map(({ name, startedAt, endedMs }) => `${name} ${startedAt} ${endedMs}`).join()
    const isFresh = runs === '' || clock.monotonicMs() - this.#foundAtMs <= FIND_INTERVAL_MS
    if (runs === this.#runs && isFresh) return
    // Each container adds a mount of these two types. Without them the searches below stay short.
    const table = mounts.list().filter(({ type }) => type !== 'overlay' && type !== 'nsfs')
    const servers = table.filter(({ hasServer }) => hasServer)
    const realPath = (path: string): string => followLinks(path, servers, link => mounts.readLink(link))
    const ownDevice = mountOf(realPath(dataRoot), table)?.device
    const found = new Map<string, WatchedDisk>()
    for (const [path, users] of usersByPath(writers))
      for (const mount of disksOf(realPath(path), table).filter(({ device }) => device !== ownDevice)) {
        const known = this.#disks.get(mount.mountPoint)
        const disk = known?.mount.device === mount.device ? known : { mount, users, dueMs: 0, hasFailed: false }
        disk.users = new Set([...(found.get(mount.mountPoint)?.users ?? []), ...users])
        found.set(mount.mountPoint, disk)
      }
    this.#disks = found
    this.#runs = runs
    this.#foundAtMs = clock.monotonicMs()
  }

  async #measure(disk: WatchedDisk): Promise<void> {
    const { mounts, clock, logger } = this.#deps
    const { mountPoint, hasServer } = disk.mount
    disk.dueMs = Infinity
    try {
      disk.space = spaceOf(await mounts.measure(mountPoint, hasServer ? SERVER_TIMEOUT_MS : undefined))
      disk.shortage = shortageOf(disk.space, disk.shortage)
      disk.hasFailed = false
    } catch (err) {
      if (!disk.hasFailed) logger.warn('cannot read the free space of a disk', { mountPoint, err })
      disk.hasFailed = true
    }
    disk.dueMs = hasServer ? clock.monotonicMs() + SERVER_INTERVAL_MS : 0
  }
}

/** The running containers, and the tasks that have ended lately without a successor on this host. */
function currentWriters(containers: readonly WrittenPaths[], nowMs: number): readonly WrittenPaths[] {
  const running = new Set(containers.filter(({ endedMs }) => endedMs === undefined).map(userOf))
  return containers.filter(
    each =>
      each.endedMs === undefined ||
      (SERVICE_NAME_LABEL in each.labels && !running.has(userOf(each)) && nowMs - each.endedMs < ENDED_TASK_MS),
  )
}

function usersByPath(writers: readonly WrittenPaths[]): ReadonlyMap<string, ReadonlySet<string>> {
  const users = new Map<string, Set<string>>()
  for (const writer of writers)
    for (const path of writer.paths) users.set(path, (users.get(path) ?? new Set<string>()).add(userOf(writer)))
  return users
}

function userOf({ name, labels }: WrittenPaths): string {
  return labels[SERVICE_NAME_LABEL] ?? name
}
