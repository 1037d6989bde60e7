import { join } from 'node:path'
import { make } from '../../../api/codec/codec.ts'
import { VOLUME_NODE_RPC } from '../../../api/generated/methods.ts'
import type { Labels } from '../../../api/swarm/labels/label-values.ts'
import type { Task, Volume } from '../../../api/generated/objects.ts'
import { dataEpoch } from '../../../api/swarm/volume/data-epoch.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import type {
  AcquireVolumesResponse,
  VolumeInventory,
  WatchVolumesRequest,
  WatchVolumesResponse,
} from '../../../api/generated/volumes.ts'
import { Backoff } from '../../../base/async/backoff.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import { Mutex } from '../../../base/async/mutex.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { Alarm } from '../../../base/async/alarm.ts'
import { answerSearches, backupJobs } from './backup/node-backups.ts'
import { resticRepositories, type OpenRepository } from './backup/repository.ts'
import { hasFilled, takeInventory } from './inventory.ts'
import { JobRunner } from './job-runner.ts'
import { LeaseWatchdog } from './lease-watchdog.ts'
import { Leases, RENEW_MS, type Fence } from './leases.ts'
import { LocalData, type DataState } from './local-data.ts'
import { checkOtherWriters } from './other-writers.ts'
import { OwnerMarks } from './owner-marks.ts'
import { findNeeded, releaseCopy, removeExpired } from './set-aside.ts'
import { snapshotTaker } from './take-snapshot.ts'
import { RSYNC_CARRIER, type Carrier } from './transfer/carrier.ts'
import { transferJobs } from './transfer/transfer-jobs.ts'
import { TreeStore, type Retention } from './tree-store.ts'
import type { VolumeHost } from './volume-host.ts'

const RECONNECT_MS = 250
const RECONNECT_MAX_MS = 5_000
/** Interval between checks while containers keep old data in use, and otherwise. */
const RECHECK_MS = 500
const REVIEW_MS = 60_000
/** While data is missing, or the leader cannot say yet what becomes of a copy. */
const ASK_AGAIN_MS = 5_000
/** Interval between checks of empty volumes, which may be filled by hand for a service that is about to be created. */
const EMPTY_CHECK_MS = 500
/** Gathers the creation of many volumes into one report. */
const GATHER_MS = 50

/** Follows the leader's records of sticky volumes: guards the starts of tasks, installs data, and runs transfers. */
export class VolumeKeeper implements AsyncDisposable {
  readonly #host: VolumeHost
  readonly #openRepository: OpenRepository
  readonly #marks: OwnerMarks
  readonly #trees: TreeStore
  readonly #data: LocalData
  readonly #leases: Leases
  readonly #jobs: JobRunner
  readonly #group: TaskGroup
  readonly #lock = new Mutex()
  readonly #review: Alarm
  readonly #sweep: Alarm
  readonly #foundEmpty: Alarm
  readonly #states = new Map<string, DataState>()
  /** Undefined until the leader has answered. */
  #latest: WatchVolumesResponse | undefined
  #inventory: VolumeInventory = make('VolumeInventory', {})
  #watch: { readonly findings: string; readonly end: AbortController } | undefined

  constructor(
    host: VolumeHost,
    fence: Fence = new LeaseWatchdog(host),
    carrier: Carrier = RSYNC_CARRIER,
    openRepository: OpenRepository = resticRepositories(host),
  ) {
    this.#host = host
    this.#openRepository = openRepository
    this.#marks = new OwnerMarks(host)
    this.#trees = new TreeStore(host)
    this.#data = new LocalData(host, this.#marks, this.#trees)
    this.#leases = new Leases(host, fence)
    this.#group = new TaskGroup(host.logger)
    this.#review = new Alarm(host.clock)
    this.#sweep = new Alarm(host.clock)
    this.#foundEmpty = new Alarm(host.clock)
    const parts = { host, trees: this.#trees, check: (volume: Volume) => this.#require(volume) }
    const transfers = transferJobs({ ...parts, carrier, arrivalsOf: id => this.#latest?.arrivals[id]?.tasks ?? [] })
    const backups = backupJobs(host, openRepository, this.#trees, snapshotTaker(parts))
    this.#jobs = new JobRunner([transfers, backups], host.logger, () => this.#review.ring())
  }

  async start(): Promise<void> {
    await this.#marks.open()
    this.#inventory = await takeInventory(this.#host, this.#marks)
    this.#host.files.remove(join(this.#host.runFolder, 'transfers'))
    this.#group.run('watch the volumes', signal => this.#follow(signal))
    this.#group.run('list backups', signal => answerSearches(this.#host, this.#openRepository, signal))
    this.#group.run('keep the volumes', signal => this.#keep(signal))
    this.#group.run('watch empty volumes', signal => this.#watchEmpty(signal))
    this.#group.run('delete old copies of volumes', signal => this.#sweepTrees(signal))
    this.#group.run('renew the leases of volumes', signal => this.#renew(signal))
  }

  /**
   * Gives the task's volumes their data, before its container is created.
   * @param labelsOf labels for a volume that does not exist yet
   * @throws ShoalError `volume-not-ready` (unavailable): try again; `volume-missing` (failed-precondition)
   */
  async prepare(task: Task, labelsOf: (name: string) => Labels, signal: AbortSignal): Promise<void> {
    for (const volume of (await this.#acquire(task, false, signal)).volumes)
      await this.#require(volume, labelsOf(volumeName(volume)))
  }

  /** Resolves if the container may start now, with a warning if there is one. @throws as prepare() */
  async admit(task: Task, containerId: string, signal: AbortSignal): Promise<string | undefined> {
    const acquired = await this.#acquire(task, true, signal)
    const { volumes } = acquired
    const { obstacle, warning } = await checkOtherWriters(this.#host, { task, containerId }, acquired)
    if (obstacle !== undefined) throw notYet(obstacle)
    for (const volume of volumes) {
      await this.#require(volume, {})
      await this.#lock.run(() => this.#data.markUsed(volume))
    }
    const isLeased = await this.#leases.begin(containerId, volumes, signal).catch((err: unknown) => {
      signal.throwIfAborted()
      this.#host.logger.warn('a task waits, since its volumes get no lease', { task: task.id, err })
      return false
    })
    if (!isLeased) throw notYet('the leader has not granted the lease')
    this.#review.ring()
    return warning
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
    await this.#jobs[Symbol.asyncDispose]()
    this.#leases[Symbol.dispose]()
  }

  async #acquire(task: Task, starts: boolean, signal: AbortSignal): Promise<AcquireVolumesResponse> {
    try {
      const answer = await this.#host.leader.call(VOLUME_NODE_RPC.acquire, { taskId: task.id, starts }, { signal })
      if (this.#latest === undefined) throw notYet('the leader has not sent the volumes of this node yet')
      return answer
    } catch (error) {
      signal.throwIfAborted()
      if (hasCode(error, 'volume-elsewhere')) throw error
      // A move, or an election, passes by itself; an older leader or a refusal needs an operator.
      if (!(error instanceof ShoalError) || error.kind !== 'unavailable')
        this.#host.logger.warn('a task waits, since the leader does not confirm its volumes', {
          task: task.id,
          err: error,
        })
      throw notYet(messageOf(error))
    }
  }

  async #require(volume: Volume, labels?: Labels): Promise<void> {
    const name = volumeName(volume)
    const state = await this.#lock.run(async () => {
      await this.#marks.noteRemovals()
      const namesakes = (this.#latest?.volumes ?? []).filter(other => volumeName(other) === name)
      // A node has one record of a name. If the watch still shows another, the data may be due to be set aside.
      const local = namesakes.filter(({ nodeId }) => nodeId === volume.nodeId)
      if (local.length > 0 && local.every(({ id }) => id !== volume.id))
        throw notYet('the leader has not sent the current volumes of this node yet')
      for (const other of [...namesakes, volume])
        if (!(await this.#data.retire(other))) throw notYet('its old data is in use')
      return this.#provide(volume, labels)
    })
    this.#review.ring()
    if (state.kind === 'missing')
      throw new ShoalError(
        'failed-precondition',
        'volume-missing',
        `data of volume ${name} is missing on node ${this.#host.hostname}: ${state.why}`,
      )
    if (state.kind !== 'ready')
      throw notYet(`volume ${name}: ${state.kind === 'waits' ? state.why : 'it is not there'}`)
  }

  async #provide(volume: Volume, labels?: Labels): Promise<DataState> {
    const state = await this.#data.provide(volume, labels)
    this.#states.set(volume.id, state)
    return state
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { leader, clock, random, logger } = this.#host
    const backoff = new Backoff({ baseMs: RECONNECT_MS, maxMs: RECONNECT_MAX_MS, random })
    for (;;) {
      const request = this.#findings()
      const end = new AbortController()
      const stop = (): void => end.abort(signal.reason)
      signal.addEventListener('abort', stop, { once: true })
      this.#watch = { findings: JSON.stringify(request), end }
      let pauseMs = RECONNECT_MS
      try {
        for await (const latest of leader.stream(VOLUME_NODE_RPC.watch, request, end.signal)) {
          backoff.reset()
          this.#latest = latest
          this.#jobs.update(latest.volumes)
          this.#review.ring()
        }
      } catch (err) {
        // Without a session nothing is sent, and tasks wait for the report that follows the next one.
        if (!end.signal.aborted && !hasCode(err, 'no-session')) {
          pauseMs = backoff.next()
          logger.debug('the watch of volumes ended', { err })
        }
      } finally {
        signal.removeEventListener('abort', stop)
      }
      await clock.sleep(end.signal.aborted ? GATHER_MS : pauseMs, signal)
    }
  }

  async #keep(signal: AbortSignal): Promise<void> {
    using _watch = this.#host.engine.volumeIndex.watch(() => this.#review.ring())
    using _kept = this.#host.engine.keptVolumes.ask(names => findNeeded(this.#host, names))
    for (;;) {
      const isSettled = await this.#lock.run(() => this.#settle())
      this.#inventory = await takeInventory(this.#host, this.#marks)
      if (this.#watch?.findings !== JSON.stringify(this.#findings())) this.#watch?.end.abort(new Error('new findings'))
      this.#sweep.ring()
      if (this.#inventory.empty.length > 0) this.#foundEmpty.ring()
      await this.#host.clock.sleep(GATHER_MS, signal)
      const isMissing = [...this.#states.values()].some(({ kind }) => kind === 'missing')
      await this.#review.wait(!isSettled ? RECHECK_MS : isMissing ? ASK_AGAIN_MS : REVIEW_MS, signal)
    }
  }

  async #watchEmpty(signal: AbortSignal): Promise<void> {
    for (;;) {
      if (this.#inventory.empty.length === 0) await this.#foundEmpty.wait(REVIEW_MS, signal)
      // A host with thousands of empty volumes checks less often.
      await this.#host.clock.sleep(Math.max(EMPTY_CHECK_MS, 10 * this.#inventory.empty.length), signal)
      if (await hasFilled(this.#host, this.#inventory)) this.#review.ring()
    }
  }

  /** @returns false if something must be looked at again soon */
  async #settle(): Promise<boolean> {
    const { nodeId, logger } = this.#host
    let isSettled = true
    const attempt = async (work: () => Promise<boolean | void>): Promise<void> => {
      const isDone = await work().catch((err: unknown) => void logger.warn('cannot update a volume', { err }))
      isSettled &&= isDone !== false
    }
    await attempt(() => this.#marks.noteRemovals())
    const volumes = this.#latest?.volumes
    if (volumes === undefined) return true
    const owned = volumes.filter(volume => volume.nodeId === nodeId)
    for (const id of this.#states.keys()) if (!owned.some(volume => volume.id === id)) this.#states.delete(id)
    for (const volume of volumes) await attempt(() => this.#data.retire(volume))
    for (const volume of owned) await attempt(async () => (await this.#provide(volume)).kind !== 'waits')
    await attempt(() => this.#marks.retainRemovals(new Set(owned.map(({ id }) => id))))
    return isSettled
  }

  #findings(): WatchVolumesRequest {
    const states = [...this.#states]
    const gone = states.flatMap(([id, { kind }]) => (kind === 'gone' ? id : []))
    return {
      inventory: this.#inventory,
      removed: [...new Set([...this.#marks.removed, ...gone])],
      missing: Object.fromEntries(states.flatMap(([id, state]) => (state.kind === 'missing' ? [[id, state.why]] : []))),
      held: Object.fromEntries(
        this.#marks.entries().map(([, { id, epoch, isRetired }]) => [id, isRetired ? 0 : epoch]),
      ),
    }
  }

  /** Apart from the other work, which must not wait for the deletion of a large tree. */
  async #sweepTrees(signal: AbortSignal): Promise<void> {
    const isWanted = (treeId: string): boolean =>
      this.#jobs.builds(treeId) || (this.#latest?.volumes.some(volume => this.#needs(volume, treeId)) ?? true)
    const wantsSpare = (volumeId: string, epoch: number): boolean => {
      const volume = this.#latest?.volumes.find(({ id }) => id === volumeId)
      if (volume === undefined) return this.#latest === undefined
      return dataEpoch(volume) === epoch && volume.copies.some(({ nodeId }) => nodeId === this.#host.nodeId)
    }
    const descendsFrom = (volumeId: string, epoch: number): boolean =>
      epoch >= (this.#latest?.volumes.find(({ id }) => id === volumeId)?.firstEpoch ?? 0)
    const release: Retention['release'] = tree => releaseCopy(this.#host, tree, signal)
    for (let isDone = true; ;) {
      await this.#sweep.wait(isDone ? REVIEW_MS : ASK_AGAIN_MS, signal)
      try {
        isDone = await this.#trees.retain({ isWanted, wantsSpare, descendsFrom, release })
        await removeExpired(this.#host)
      } catch (err) {
        signal.throwIfAborted()
        this.#host.logger.warn('cannot delete old data of volumes', { err })
      }
    }
  }

  #needs(volume: Volume, treeId: string): boolean {
    const mark = this.#marks.get(volumeName(volume))
    const isInstalled = mark?.id === volume.id && mark.epoch === volume.epoch && mark.installing === undefined
    const named = [volume.move?.id, volume.copying?.id, ...volume.copies.map(copy => copy.treeId)]
    return named.includes(treeId) || (volume.treeId === treeId && !isInstalled)
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const { nodeId, clock, logger } = this.#host
    for (; ; await clock.sleep(RENEW_MS, signal)) {
      const owned = this.#latest?.volumes.filter(volume => volume.nodeId === nodeId)
      if (owned === undefined) continue
      await this.#leases
        .renewAll(owned, signal)
        .catch((err: unknown) => signal.aborted || logger.warn('cannot renew the leases of volumes', { err }))
    }
  }
}

function notYet(why: string): ShoalError {
  return new ShoalError('unavailable', 'volume-not-ready', `the volumes of the task are not ready: ${why}`)
}
