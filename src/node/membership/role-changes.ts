import { join } from 'node:path'
import type { NodeRole } from '../../api/generated/specs.ts'
import { Backoff } from '../../base/async/backoff.ts'
import { poll } from '../../base/async/poll.ts'
import { isRetired, setAsideState, copyToSetAsideState, removeRetiredState } from '../retired-state.ts'
import type { ManagerProcess } from '../manager-process.ts'
import type { NodeLock } from '../node-lock.ts'
import type { OwnManagers } from '../own-manager.ts'
import type { SwarmNodeParts } from '../swarm-node-parts.ts'
import type { Membership, OwnMembership } from './own-membership.ts'

/** Delay before a failed step is retried. */
const RETRY_MS = 500
const RETRY_MAX_MS = 10_000
const SETTLE_POLL_MS = 50
/** Enough for a manager that has just reconnected: managers retry every second. */
const SETTLE_TIMEOUT_MS = 10_000

/** The membership, implemented by OwnMembership. */
export interface RoleHost extends Pick<
  OwnMembership,
  'current' | 'isChanging' | 'change' | 'remember' | 'folder' | 'managerFolder'
> {
  readonly parts: Pick<SwarmNodeParts, 'clock' | 'random' | 'logger'>
  readonly managers: Pick<OwnManagers, 'start'>
  readonly lock: Pick<NodeLock, 'isSealing' | 'isUnsettled' | 'change' | 'settle'>
}

/**
 * Changes this host between manager and worker as the cluster demands, and retries after failures. Disposal stops at
 * any step; the next daemon continues.
 */
export class RoleChanges implements AsyncDisposable {
  readonly #own: RoleHost
  readonly #stop = new AbortController()
  #wanted: NodeRole = 'worker'
  #hold = new AbortController()
  /** Settles when no change is in progress. */
  #change: Promise<void> = Promise.resolve()
  #isChanging = false

  constructor(own: RoleHost) {
    this.#own = own
  }

  /** Called with the role that the managers have stored for this node. During a change, the last call wins. */
  follow(role: NodeRole): void {
    this.#wanted = role
    this.#begin()
  }

  /**
   * Runs `work` with role changes paused. Interrupts a running change, and retries it afterwards if it still applies.
   */
  async holdWhile<T>(work: () => Promise<T>): Promise<T> {
    this.#hold.abort(new Error('something else comes first'))
    await this.#change
    try {
      return await work()
    } finally {
      this.#hold = new AbortController()
      this.#begin()
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort(new Error('stopped'))
    await this.#change
  }

  /** True also if the certificate has another role than the host, after a change that was revoked halfway. */
  #isDue(): boolean {
    const membership = this.#own.current
    return (
      membership !== undefined &&
      (membership.state.role !== this.#wanted || membership.certificates.identity().role !== this.#wanted)
    )
  }

  #begin(): void {
    if (this.#isChanging || this.#stop.signal.aborted || this.#hold.signal.aborted || !this.#isDue()) return
    this.#isChanging = true
    this.#change = this.#run(AbortSignal.any([this.#stop.signal, this.#hold.signal]))
  }

  async #run(signal: AbortSignal): Promise<void> {
    try {
      await this.#settle(signal)
    } catch (err) {
      if (!signal.aborted)
        this.#own.parts.logger.error('this host does not follow changes of its role until the next one', { err })
      return
    } finally {
      this.#isChanging = false
    }
    // The role may have changed in between.
    this.#begin()
  }

  async #settle(signal: AbortSignal): Promise<void> {
    const { clock, random, logger } = this.#own.parts
    const backoff = new Backoff({ baseMs: RETRY_MS, maxMs: RETRY_MAX_MS, random })
    const isStopped = (): boolean => signal.aborted
    while (this.#isDue() && !isStopped()) {
      let delayMs = RETRY_MS
      try {
        // Joining, moving and leaving take precedence, and may end the membership.
        if (!this.#own.isChanging && (await this.#own.change(async () => this.#changeOnce(signal), { inside: true })))
          continue
      } catch (err) {
        if (isStopped()) return
        delayMs = backoff.next()
        logger.warn('this host could not change its role; it is tried again', { role: this.#wanted, delayMs, err })
      }
      await clock.sleep(delayMs, signal)
    }
  }

  /** @returns false while the CA still issues certificates in the old role */
  async #changeOnce(signal: AbortSignal): Promise<boolean> {
    const membership = this.#own.current
    if (membership === undefined) return true
    await membership.certificates.renew(signal)
    const role = this.#wanted
    if (membership.certificates.identity().role !== role) return false
    if (membership.state.role === role) return true
    if (role === 'manager') this.#becomeManager(membership)
    else await this.#becomeWorker(membership, signal)
    this.#own.parts.logger.info('this host changed its role', { role })
    return true
  }

  #becomeManager(membership: Membership): void {
    this.#own.remember({ ...membership.state, role: 'manager' })
    try {
      membership.manager = this.#own.managers.start(membership.state, membership.certificates)
    } catch (error) {
      // Otherwise the promotion would count as done, and never be tried again.
      this.#own.remember({ ...membership.state, role: 'worker' })
      throw error
    }
  }

  async #becomeWorker(membership: Membership, signal: AbortSignal): Promise<void> {
    const { managerFolder } = this.#own
    const { manager } = membership
    // Removed first, so that no request uses the manager any more.
    membership.manager = undefined
    if (manager !== undefined) {
      await manager.keeper[Symbol.asyncDispose]()
      const isSettled = await this.#untilSettled(manager.process, signal).catch((error: unknown) => {
        membership.manager = manager
        throw error
      })
      await manager.process.stop()
      if (!isSettled && !isRetired(managerFolder)) setAsideState(managerFolder)
    }
    removeRetiredState(managerFolder, { always: true })
    await this.#stopSealing(membership)
    this.#own.remember({ ...membership.state, role: 'worker' })
  }

  /**
   * Waits until the manager of a demoted host has learned why: it was removed, or left behind by a force-new-cluster.
   * Only in the latter case its state must be kept.
   * @returns false on a timeout
   */
  async #untilSettled(manager: ManagerProcess, signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#own.parts
    // A manager without a Raft id exits, retires its state, and restarts without one.
    const isSettled = async (): Promise<boolean> =>
      isRetired(this.#own.managerFolder) || (await manager.status())?.raftId === 0
    return (await poll(isSettled, { clock, signal, intervalMs: SETTLE_POLL_MS, timeoutMs: SETTLE_TIMEOUT_MS })) === true
  }

  /** A worker is never locked. */
  async #stopSealing({ certificates }: Membership): Promise<void> {
    const { lock, managerFolder, folder } = this.#own
    if (!lock.isSealing && !lock.isUnsettled) return
    copyToSetAsideState(managerFolder, join(folder, 'lock.json'))
    lock.change('')
    await certificates.save()
    lock.settle()
  }
}
