import { needsClaim } from '../../src/api/csi/volume-access.ts'
import type { VolumeAssignment } from '../../src/api/generated/cluster-volumes.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { abortable } from '../../src/base/async/abort.ts'
import { Backoff, delayAfter } from '../../src/base/async/backoff.ts'
import type { Clock } from '../../src/base/clock.ts'
import { CSI_BACKOFF } from '../../src/base/csi-call.ts'
import { messageOf } from '../../src/base/errors.ts'
import { KeyedMutex } from '../../src/base/async/keyed-mutex.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Random } from '../../src/base/random.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { Wakeup } from '../../src/base/async/wakeup.ts'
import type { VolumeLeader } from './leader-link.ts'
import type { Mounter } from './volume-mounter.ts'

/** Delay between attempts to release a volume, such as while its containers are still stopping. */
const RETRY_MS = 250
/** Backoff between polls while no manager responds. */
const POLL_BACKOFF = { baseMs: 250, maxMs: 2_000 }

export interface NodeVolumesDeps {
  readonly leader: VolumeLeader
  readonly mounter: Mounter
  /** Task ids of the running containers that mount the volume; '' for a container without a task. */
  readonly runningTasks: (volumeId: string) => Promise<readonly string[]>
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** Blocks the release of these volumes while a task is created or started, and so does not show as running yet. */
interface Hold {
  readonly taskId: string
  readonly assignments: readonly VolumeAssignment[]
}

/**
 * The cluster volumes of this node. A claim is one task's exclusive right to use, or to write to, a volume. Guarantees:
 * a task starts only while the leader's latest answer allows it, and a volume or claim is reported as given up only
 * when no container that used it runs or is starting.
 */
export class NodeVolumes implements AsyncDisposable {
  readonly #deps: NodeVolumesDeps
  readonly #background: TaskGroup
  readonly #changed: Wakeup
  readonly #locks = new KeyedMutex()
  readonly #holds = new Set<Hold>()
  readonly #releasing = new Set<string>()
  /** By volume id; undefined until the leader has answered. */
  #assignments: ReadonlyMap<string, VolumeAssignment> | undefined
  #isPolling = false

  constructor(deps: NodeVolumesDeps) {
    this.#deps = deps
    this.#background = new TaskGroup(deps.logger)
    this.#changed = new Wakeup(deps.clock)
  }

  /** Starts to poll the leader; idempotent. Never called on a node without CSI. */
  startPolling(): void {
    if (this.#isPolling) return
    this.#isPolling = true
    this.#background.run('poll cluster volumes', signal => this.#poll(signal))
  }

  /**
   * Waits until the task may use its volumes, mounts them, and runs `work` with their host paths by volume id. Mounts
   * anew each time, since a reboot or a restart of the plugin may have undone it.
   */
  async use(
    task: Task,
    work: (paths: ReadonlyMap<string, string>) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    this.startPolling()
    for (const backoff = new Backoff({ ...CSI_BACKOFF, random: this.#deps.random }); ;) {
      signal.throwIfAborted()
      const assignments = this.#grantedAssignments(task)
      if (assignments === undefined) {
        await this.#changed.wait(signal)
        continue
      }
      const hold = { taskId: task.id, assignments }
      this.#holds.add(hold)
      try {
        const paths = await this.#mountAll(assignments, signal)
        if (paths !== undefined) return await work(paths)
      } finally {
        this.#holds.delete(hold)
      }
      await this.#deps.clock.sleep(backoff.next(), signal)
    }
  }

  /** Resolves when the leader has taken back all volumes, or after `timeoutMs`. */
  async untilReleased(timeoutMs: number): Promise<void> {
    const { clock } = this.#deps
    const endMs = clock.monotonicMs() + timeoutMs
    while ((this.#assignments?.size ?? 0) > 0 && clock.monotonicMs() < endMs)
      await this.#changed.wait(this.#background.signal, endMs - clock.monotonicMs())
  }

  /** Tries once to unmount all volumes, after the tasks of a node that leaves the cluster were removed. */
  async unmountAll(): Promise<void> {
    const { mounter, logger } = this.#deps
    const unmount = (id: string): Promise<void> =>
      this.#locks
        .run(id, () => mounter.unmount(id, this.#background.signal))
        .catch((err: unknown) => logger.warn('a cluster volume stays mounted', { volumeId: id, err: messageOf(err) }))
    await Promise.all(mounter.ids().map(unmount))
  }

  /** Volumes stay mounted, as containers keep running. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#background[Symbol.asyncDispose]()
  }

  #grantedAssignments(task: Task): readonly VolumeAssignment[] | undefined {
    const granted = new Set<VolumeAssignment>()
    for (const { volumeId, readOnly } of task.clusterVolumes?.mounts ?? []) {
      const assignment = this.#assignments?.get(volumeId)
      if (assignment?.publication?.state !== 'published' || !assignment.taskIds.includes(task.id)) return undefined
      const { claim, access } = assignment
      if (needsClaim(access, readOnly) && (claim?.taskId !== task.id || claim.isRevoked)) return undefined
      granted.add(assignment)
    }
    return [...granted]
  }

  /**
   * Mounts the volumes.
   * @returns their host paths by volume id; undefined if a mount failed, after reporting the error to the leader, which
   * shows it to users
   */
  async #mountAll(
    assignments: readonly VolumeAssignment[],
    signal: AbortSignal,
  ): Promise<Map<string, string> | undefined> {
    const paths = new Map<string, string>()
    for (const assignment of assignments) {
      const { id } = assignment
      // Stopping the task does not cancel the mount call: the plugin might still complete a cancelled mount after the
      // unmount that follows.
      const mounted = this.#locks.run(id, async () => {
        signal.throwIfAborted()
        return this.#deps.mounter.mount(assignment, this.#background.signal)
      })
      mounted.catch(() => undefined)
      try {
        paths.set(id, await abortable(mounted, signal))
      } catch (error) {
        signal.throwIfAborted()
        await this.#reportError(id, messageOf(error), signal)
        return undefined
      }
      await this.#reportError(id, '', signal)
    }
    return paths
  }

  async #reportError(id: string, error: string, signal: AbortSignal): Promise<void> {
    const { leader, logger } = this.#deps
    const publication = this.#assignments?.get(id)?.publication
    if (error !== '') logger.warn('a CSI node call failed, trying again', { volumeId: id, err: error })
    if (publication === undefined || publication.error === error) return
    await leader
      .report({ id, publication: publication.number, error }, signal)
      .catch((err: unknown) => logger.debug('no manager took the report of a cluster volume', { err }))
  }

  async #poll(signal: AbortSignal): Promise<void> {
    const { leader, mounter, clock, logger } = this.#deps
    for (let known = '', failures = 0; ;) {
      try {
        const { revision, assignments } = await leader.poll(known, signal)
        known = revision
        failures = 0
        this.#assignments = new Map(assignments.map(assignment => [assignment.id, assignment]))
      } catch (err) {
        signal.throwIfAborted()
        logger.debug('no manager answered about cluster volumes', { err })
        await clock.sleep(delayAfter(++failures, POLL_BACKOFF), signal)
        continue
      }
      this.#changed.wake()
      for (const id of new Set([...this.#assignments.keys(), ...mounter.ids()])) {
        if (this.#releasing.has(id) || this.#dueRelease(id) === undefined) continue
        this.#releasing.add(id)
        this.#background.run('release a cluster volume', signal => this.#release(id, signal))
      }
    }
  }

  /**
   * What must be released now, if anything. A mounted volume has no assignment after a forced removal of the volume or
   * of this node.
   */
  #dueRelease(id: string): 'volume' | 'claim' | undefined {
    const assignment = this.#assignments?.get(id)
    if (assignment === undefined) return this.#deps.mounter.ids().includes(id) ? 'volume' : undefined
    if (assignment.publication?.state !== 'published') return 'volume'
    return assignment.claim?.isRevoked === true ? 'claim' : undefined
  }

  /** Releases a volume or claim, and repeats the report until a poll shows that the leader has stored it. */
  async #release(id: string, signal: AbortSignal): Promise<void> {
    const { leader, clock, random, logger } = this.#deps
    const backoff = new Backoff({ ...CSI_BACKOFF, random })
    while (this.#dueRelease(id) !== undefined) {
      let delayMs = RETRY_MS
      try {
        const report = await this.#locks.run(id, () => this.#tryRelease(id, signal))
        if (report !== undefined)
          await leader
            .report(report, signal)
            .catch((err: unknown) => logger.debug('no manager took a release', { err }))
      } catch (error) {
        signal.throwIfAborted()
        await this.#reportError(id, messageOf(error), signal)
        delayMs = backoff.next()
      }
      await clock.sleep(delayMs, signal)
    }
    this.#releasing.delete(id)
  }

  /**
   * Unmounts a volume that is due for release, or checks that the task with a revoked claim has stopped.
   * @returns the report for the leader; undefined while a container blocks the release, or if there is nothing to
   * report
   */
  async #tryRelease(id: string, signal: AbortSignal): Promise<Parameters<VolumeLeader['report']>[0] | undefined> {
    const [due, assignment] = [this.#dueRelease(id), this.#assignments?.get(id)]
    if (due === undefined) return undefined
    // Read the holds before listing containers: a hold that ends during the listing may have started its container.
    const starting = [...this.#holds].filter(hold => hold.assignments.some(one => one.id === id))
    const users = [...starting.map(({ taskId }) => taskId), ...(await this.#deps.runningTasks(id))]
    const publication = assignment?.publication?.number
    const stoppedTaskId = assignment?.claim?.taskId ?? ''
    if (due === 'claim') return users.includes(stoppedTaskId) ? undefined : { id, publication, stoppedTaskId }
    if (users.length > 0) return undefined
    await this.#deps.mounter.unmount(id, signal)
    return assignment === undefined ? undefined : { id, publication, isUnmounted: true }
  }
}
