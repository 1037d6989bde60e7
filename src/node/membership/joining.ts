import { Backoff } from '../../base/async/backoff.ts'
import type { Timer } from '../../base/clock.ts'
import type { ErrorCode } from '../../base/error-code.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import { afterRunning } from '../../base/async/patient-timer.ts'
import { swarmStateError } from '../../api/swarm/swarm-state-error.ts'
import { createCertificateRequest } from '../../ca/certificate-request.ts'
import { fixedCredentials } from '../../platform/rpc/credentials-source.ts'
import { GrpcDialer } from '../../platform/rpc/grpc-dialer.ts'
import {
  joinCluster,
  managerUnreachable,
  placeOf,
  type JoinedNode,
  type JoinPlace,
  type JoinRequest,
} from '../join-cluster.ts'
import { tlsCredentials } from '../node-certificates.ts'
import type { OwnMembership } from './own-membership.ts'
import { isRetryable, Withdrawal } from './withdrawal.ts'

/** Docker's client timeout for a join. */
const JOIN_TIMEOUT_MS = 20_000
/** Further time for a manager that has answered, and is merely busy: many hosts may join at once. */
const BUSY_TIMEOUT_MS = 100_000
/** Errors of a manager that is overloaded, or has just lost its leadership. */
const BUSY_CODES: readonly ErrorCode[] = [
  'rpc-not-connected',
  'rpc-unavailable',
  'deadline-exceeded',
  'not-leader',
  'proposal-lost',
]
/** Attempts while the cluster has no leader: enough for a slow election. */
const LEADERLESS_TRIES = 4
const BACKOFF = { baseMs: 1_000, maxMs: 10_000 }

/** A join that continues in the background. */
export interface BackgroundJoin {
  /** This host's addresses in the cluster, and the manager to join through. */
  readonly place: JoinPlace
  /** Why the host has not joined yet. */
  readonly problem: string
  /** An attempt has failed, and more follow. */
  readonly hasFailed: boolean
}

/**
 * Joins a cluster. If the manager does not answer in time, continues in the background until the host is a member, is
 * refused, or leaves (D-961).
 */
export class Joining implements AsyncDisposable {
  readonly #membership: OwnMembership
  #place: JoinPlace | undefined
  #problem = ''
  /** The manager has sent its root certificate. */
  #hasReachedManager = false
  #isAdmitted = false
  #background: BackgroundJoin | undefined
  #stop = new AbortController()
  #backgroundDone: Promise<void> = Promise.resolve()

  constructor(membership: OwnMembership) {
    this.#membership = membership
  }

  /** The join in the background, if any. */
  get search(): BackgroundJoin | undefined {
    return this.#background
  }

  /**
   * @throws ShoalError `swarm-pending` (unavailable) when it continues in the background, or why this host cannot join
   */
  async join(request: JoinRequest): Promise<void> {
    if (this.#background !== undefined) throw swarmStateError('member')
    const joined = this.#membership.change(() => this.#untilMember(request))
    if (!(await this.#isLate(joined, JOIN_TIMEOUT_MS))) return
    if (this.#hasReachedManager && !(await this.#isLate(joined, BUSY_TIMEOUT_MS))) return
    // Once the host is admitted, the join stays in the foreground: it is waiting for the agent's session, and reports
    // the outcome itself.
    if (this.#isAdmitted || this.#place === undefined) return joined
    const problem = this.#problem || managerUnreachable(this.#place.through).message
    this.#background = { place: this.#place, problem, hasFailed: false }
    this.#backgroundDone = this.#finishInBackground(joined)
    throw swarmStateError('pending', `So far: ${problem}.`)
  }

  /** Cancels the background join. The host may have joined meanwhile. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort(new ShoalError('cancelled', 'cancelled', 'this host does not join any more'))
    await this.#backgroundDone
  }

  /** Whether the join takes longer than `limitMs`. @throws the error of a join that fails earlier */
  async #isLate(joined: Promise<void>, limitMs: number): Promise<boolean> {
    let timer: Timer | undefined
    const late = new Promise<boolean>(resolve => {
      timer = afterRunning(this.#membership.parts.clock, limitMs, () => resolve(true))
    })
    try {
      return await Promise.race([joined.then(() => false), late])
    } finally {
      timer?.cancel()
    }
  }

  async #finishInBackground(joined: Promise<void>): Promise<void> {
    const { logger } = this.#membership.parts
    try {
      await joined
      logger.info('this host has joined the cluster')
    } catch (err) {
      if (this.#stop.signal.aborted) return
      this.#membership.failure = messageOf(err)
      logger.warn('this host was not let into the cluster', { err })
    } finally {
      this.#background = undefined
    }
  }

  async #untilMember(request: JoinRequest): Promise<void> {
    const membership = this.#membership
    this.#place = undefined
    this.#problem = ''
    this.#hasReachedManager = this.#isAdmitted = false
    this.#stop = new AbortController()
    const place = await placeOf(request)
    this.#place = place
    const { signal } = this.#stop
    const node = await this.#untilAdmitted(request, place, signal)
    this.#isAdmitted = true
    try {
      membership.begin(node.unlockKey)
      await membership.enter(node.state, node.credentials, node.through)
      await membership.current?.manager?.process.untilReady(signal)
    } catch (error) {
      // Do not undo an aborted join: either the daemon is stopping and the next one continues, or the host is leaving.
      if (signal.aborted) throw error
      throw await this.#undo(node, error)
    }
    if (this.#background === undefined) await membership.untilJoined()
  }

  /** Removes this node from the cluster, and the cluster from this host. @returns the error for the user */
  async #undo({ state, credentials }: JoinedNode, cause: unknown): Promise<unknown> {
    const membership = this.#membership
    const dialer = new GrpcDialer({ credentials: fixedCredentials(tlsCredentials(credentials)) })
    const withdrawal = new Withdrawal(membership.current?.state ?? state, dialer, membership.parts)
    const withRemark = (remark: string): ShoalError =>
      new ShoalError('unavailable', 'join-not-undone', `${messageOf(cause)}. ${remark}`, { cause })
    try {
      // Leave Raft while this host's manager still runs, because the others may need its vote.
      if (membership.current?.manager !== undefined) await withdrawal.leaveRaft()
    } catch (err) {
      return withRemark(
        `The join cannot be taken back either (${messageOf(err)}), so this host stays in the swarm and keeps trying; ` +
          'docker swarm leave --force ends that',
      )
    }
    try {
      await membership.current?.agent.removeTasks()
      await membership.abandon(state.nodeId)
    } catch (err) {
      membership.parts.logger.error('cannot remove all that the failed join has left on this host', { err })
    }
    try {
      await withdrawal.removeNode()
      return cause
    } catch (err) {
      return withRemark(
        `Remove what is left on a manager with docker node rm --force ${state.nodeId} (${messageOf(err)})`,
      )
    }
  }

  async #untilAdmitted(request: JoinRequest, place: JoinPlace, signal: AbortSignal): ReturnType<typeof joinCluster> {
    const { clock, random } = this.#membership.parts
    const certificateRequest = createCertificateRequest()
    const backoff = new Backoff({ ...BACKOFF, random })
    const onReached = (): void => {
      this.#hasReachedManager = true
    }
    for (let tries = 1; ; tries++) {
      try {
        return await joinCluster(request, place, { asked: certificateRequest, clock, signal, onReached })
      } catch (error) {
        signal.throwIfAborted()
        const isBusy = this.#hasReachedManager && isOfBusyManager(error, tries)
        if (this.#background === undefined ? !isTimeout(error) && !isBusy : !isRetryable(error)) throw error
        this.#problem = messageOf(error)
        if (this.#background !== undefined) this.#background = { place, problem: this.#problem, hasFailed: true }
      }
      await clock.sleep(backoff.next(), signal)
    }
  }
}

/** True for a timeout: neither a refused connection nor a refusal by the manager. */
function isTimeout(error: unknown): boolean {
  return error instanceof ShoalError && error.code === 'manager-unreachable' && !hasCode(error.cause, 'rpc-refused')
}

function isOfBusyManager(error: unknown, tries: number): boolean {
  return hasCode(error, 'no-leader') ? tries < LEADERLESS_TRIES : BUSY_CODES.some(code => hasCode(error, code))
}
