import type { ContactAnswer, ManagerStatusResponse, ObjectCount } from '../api/generated/control.ts'
import type { NodeRole } from '../api/generated/specs.ts'
import type { StateSummary } from '../api/swarm/state-summary.ts'
import { ShoalError, messageOf } from '../base/errors.ts'
import { MEMBER_RECOVERY_HINT } from '../base/manager-recovery-hint.ts'
import type { RpcClient } from '../base/rpc.ts'
import { notLoadedError, swarmStateError } from '../api/swarm/swarm-state-error.ts'
import { createInsecureDialer } from '../platform/rpc/grpc-dialer.ts'
import { portOf } from './address-parts.ts'
import { followAddress, withAnnounced } from './follow-address.ts'
import type { InitRequest } from './found-cluster.ts'
import { resolveAddress, resolveRemote } from './host-address.ts'
import type { JoinRequest } from './join-cluster.ts'
import { leaveRefusal } from './leave-refusal.ts'
import { endManager } from './manager-process.ts'
import { Founding } from './membership/founding.ts'
import { Joining } from './membership/joining.ts'
import { OwnMembership, type Membership, type UnloadedCluster } from './membership/own-membership.ts'
import { RoleChanges } from './membership/role-changes.ts'
import { AddressChanges } from './membership/address-changes.ts'
import { completeCredentials } from './node-certificates.ts'
import { leaveRaft } from './own-manager.ts'
import type { RestoreRequest } from './recovery/restore-request.ts'
import { isRetired, removeRetiredState } from './retired-state.ts'
import type { SwarmNodeParts } from './swarm-node-parts.ts'
import { isSwarmState, type SwarmState } from './swarm-state.ts'

/** How long a request waits for a manager that is restarting. */
const MANAGER_RESTART_MS = 5000
const MANAGER_POLL_MS = 50
/** How long the daemon's start waits for a manager that replaces one of another build. */
const UPGRADE_MS = 20_000
/** How long it then waits for a leader, which may not exist. */
const LEADERLESS_MS = 2000

/** This host's new address ('' if unchanged), and possible addresses of managers. */
export interface AnnounceRequest {
  readonly advertiseAddress: string
  readonly remoteAddresses: readonly string[]
}

export type MembershipState = 'inactive' | 'pending' | 'active' | 'error' | 'locked'

/** This host's membership in a cluster: init, join, leave, roles, certificates. Survives restarts. */
export class SwarmNode implements AsyncDisposable {
  readonly #parts: SwarmNodeParts
  readonly #own: OwnMembership
  readonly #founding: Founding
  readonly #joining: Joining
  readonly #roles: RoleChanges
  readonly #whereabouts: AddressChanges
  #isGoingDown = false

  constructor(parts: SwarmNodeParts) {
    this.#parts = parts
    this.#own = new OwnMembership(parts, node => {
      this.#roles.follow(node.role)
    })
    this.#founding = new Founding(this.#own)
    this.#joining = new Joining(this.#own)
    this.#roles = new RoleChanges(this.#own)
    this.#whereabouts = new AddressChanges(this.#own)
  }

  /** The stored membership; undefined outside a cluster. */
  get state(): SwarmState | undefined {
    return this.#own.current?.state
  }
  get unloaded(): UnloadedCluster | undefined {
    return this.#own.unloaded
  }
  /** This host's role, also while it is locked or its cluster is not loaded; undefined outside a cluster. */
  get role(): NodeRole | undefined {
    return (this.state ?? this.#own.locked ?? this.unloaded)?.role
  }
  get localState(): MembershipState {
    if (this.#own.current !== undefined) return 'active'
    if (this.#own.locked !== undefined) return 'locked'
    if (this.#own.isChanging) return this.#joining.search?.hasFailed === true ? 'error' : 'pending'
    return this.error === '' ? 'inactive' : 'error'
  }
  get error(): string {
    if (this.#own.locked !== undefined) return swarmStateError('locked').message
    const { failure, current } = this.#own
    return (
      failure ||
      this.unloaded?.reason ||
      this.#joining.search?.problem ||
      current?.manager?.process.failure ||
      current?.certificates.problem ||
      (current?.agent.refusal ?? '')
    )
  }
  /** This host's advertised address, also while it is locked. */
  get advertiseAddress(): string {
    return (this.state ?? this.#own.locked ?? this.#joining.search?.place)?.advertiseAddress ?? ''
  }
  /** Known managers of the cluster; undefined outside one. */
  get remoteManagers(): SwarmState['managers'] | undefined {
    const { search } = this.#joining
    return this.state?.managers ?? (search && [{ nodeId: '', addr: search.place.through }])
  }
  /** The status of this host's manager; undefined without one, or if it does not respond. */
  async managerStatus(): Promise<ManagerStatusResponse | undefined> {
    return this.#own.current?.manager?.process.status()
  }

  /** Object counts from this host's manager; undefined without one, or if it does not respond. */
  async objectCounts(): Promise<readonly ObjectCount[] | undefined> {
    return this.#own.current?.manager?.process.counts()
  }

  /** A connection to this host's manager. @throws ShoalError `swarm-…` (unavailable) with Docker's messages */
  manager(): RpcClient {
    const membership = this.#own.current
    if (membership === undefined) throw this.#noMembershipError('inactive')
    if (membership.manager === undefined) throw swarmStateError('worker')
    return membership.manager.process.client
  }

  /** This host's manager with its node and cluster; undefined without one, or while it is locked. */
  get ownManager(): { readonly client: RpcClient; readonly clusterId: string; readonly nodeId: string } | undefined {
    const membership = this.#own.current
    return membership?.manager === undefined
      ? undefined
      : {
          client: membership.manager.process.client,
          clusterId: membership.state.clusterId,
          nodeId: membership.state.nodeId,
        }
  }

  /**
   * Waits until this host's manager responds: while it loads, and a few seconds more. Returns at once if it has
   * reported a failure, or if this host has no manager, as after a demotion.
   */
  async untilManagerAnswers(): Promise<void> {
    await this.#untilManager(status => status !== undefined || this.error !== '' || this.ownManager === undefined)
  }

  /**
   * Restores the membership after a restart. A damaged state is reported in `localState`, and does not stop the engine.
   */
  async restore(): Promise<void> {
    const { disk, lock, managers } = this.#own
    try {
      if (!disk.hasCluster) return
      const state = disk.stateFile.read()
      if (!isSwarmState(state))
        throw new ShoalError(
          'internal',
          'state-file-damaged',
          `${disk.stateFile.path} does not tell which cluster this host belongs to; ${MEMBER_RECOVERY_HINT}`,
        )
      if (state.isFounding === true) return await this.#founding.undo(state)
      lock.load()
      if (!lock.isLocked || (await managers.unlockByRunning(state))) {
        await this.#resume(state)
        return await this.#untilUpgraded()
      }
      this.#own.locked = state
      this.#parts.logger.warn('the secrets of this manager are sealed: it takes part again after docker swarm unlock')
    } catch (err) {
      this.#own.failure = messageOf(err)
      this.#parts.logger.error("this host's membership in its cluster could not be taken up again", { err })
    }
  }

  /**
   * Unlocks a manager and starts it. Waits a while for a leader, but does not need one.
   * @throws ShoalError `not-locked` (conflict), `invalid-unlock-key` (invalid-argument), `wrong-unlock-key`
   * (unauthenticated), `swarm-…` (unavailable)
   */
  async unlock(unlockKey: string): Promise<void> {
    const own = this.#own
    if (own.current?.manager !== undefined) throw new ShoalError('conflict', 'not-locked', 'swarm is not locked')
    if (own.current !== undefined) throw swarmStateError('worker')
    await own.change(
      async () => {
        const state = own.locked
        if (state === undefined) throw this.#noMembershipError('inactive')
        own.lock.unlock(unlockKey)
        await this.#resume(state)
        own.locked = undefined
        await this.#untilManager(status => status?.hasLeader === true)
      },
      { inside: true },
    )
  }

  /**
   * Creates a cluster with this host as its first manager, or continues its own without the other managers
   * (force-new-cluster).
   * @returns the node id
   */
  async init(request: InitRequest): Promise<string> {
    if (this.unloaded !== undefined) throw this.#noMembershipError('inactive')
    if (request.forceNewCluster && this.localState !== 'inactive') return this.#founding.forceNew(request)
    if (this.#joining.search !== undefined) throw swarmStateError('member')
    return this.#founding.init(this.#advertised(request))
  }

  /** Restores a cluster from a backup, with this host as its only manager. Keeps its CA, tokens and objects. */
  async restoreCluster(request: RestoreRequest): Promise<{ readonly nodeId: string; readonly summary: StateSummary }> {
    return this.#founding.restore(this.#advertised(request))
  }

  /**
   * Joins a cluster through a remote manager. A worker that has lost all managers of its own cluster reconnects to the
   * given one, with the same identity and tasks.
   */
  async join(request: JoinRequest): Promise<void> {
    if (this.#whereabouts.canRejoin(request.token)) return this.#whereabouts.rejoin(request)
    await this.#joining.join(this.#advertised(request))
  }

  /** Changes this host's address: restarts its manager, which informs the others. Tasks keep running. */
  async moveTo(state: SwarmState): Promise<void> {
    await this.#whereabouts.moveTo(state)
  }

  /** Whether this host's manager has no leader, or this worker has no session. */
  async isCutOff(): Promise<boolean> {
    return this.#whereabouts.isCutOff()
  }

  /** Adds addresses to look for managers at. */
  async meetManagers(addresses: readonly string[]): Promise<readonly ContactAnswer[]> {
    return this.#whereabouts.meetManagers(addresses)
  }

  /**
   * Changes this host's address, if `advertiseAddress` is given, and looks for moved managers at the remote addresses.
   * @returns the result for each address
   */
  async announce({ advertiseAddress, remoteAddresses }: AnnounceRequest): Promise<readonly ContactAnswer[]> {
    const state = this.state
    if (state === undefined) throw this.#noMembershipError('not-member')
    const addresses = await Promise.all(remoteAddresses.map(resolveRemote))
    if (advertiseAddress !== '') {
      await this.moveTo(withAnnounced(state, resolveAddress(advertiseAddress, portOf(state.advertiseAddress))))
      await this.untilManagerAnswers()
    }
    return this.meetManagers(addresses)
  }

  /**
   * Leaves the cluster: stops all tasks on this host, and gives up its membership.
   * @returns where the cluster's state was set aside, if no other manager is known to have it
   */
  async leave(options: { readonly force: boolean }): Promise<string | undefined> {
    const own = this.#own
    const isSeeking = this.#joining.search !== undefined
    if (isSeeking) await this.#joining[Symbol.asyncDispose]()
    const membership = own.current
    if (membership === undefined) {
      if (own.locked !== undefined) return this.#leaveLocked(own.locked, options)
      const { unloaded } = own
      if (!isSeeking && unloaded !== undefined) return this.#leaveUnloaded(unloaded, options)
      if (!isSeeking && own.failure === '') throw swarmStateError('not-member')
      // A join that has not succeeded has stored nothing.
      own.failure = ''
      return undefined
    }
    // A pending demotion may wait for managers that no longer exist.
    return this.#roles.holdWhile(async () => {
      if (membership.manager !== undefined && !options.force) throw await leaveRefusal(membership.manager.process)
      return own.change(async () => this.#leaveRunning(membership), { inside: true })
    })
  }

  /** Deletes the states that leave() has set aside when their time is up. Runs until `signal` aborts. */
  async expireLeftClusters(signal: AbortSignal): Promise<void> {
    await this.#own.leftClusters.expire(signal)
  }

  /** Resolves when outside load balancers have had time to stop using this node. */
  async divertTraffic(): Promise<void> {
    await this.#own.current?.agent.divertTraffic?.()
  }

  /**
   * Prepares for a shutdown of the machine: resolves when this node's tasks have stopped. Disposal ends the manager.
   */
  async goDown(): Promise<void> {
    this.#isGoingDown = true
    await this.#own.current?.agent.goDown()
  }

  /**
   * Leaves everything running, except a manager with autolock, which needs to be unlocked after a restart of the
   * daemon, as in Docker.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#joining[Symbol.asyncDispose]()
    await this.#roles[Symbol.asyncDispose]()
    const membership = this.#own.current
    if (membership === undefined) return
    await membership.agent[Symbol.asyncDispose]()
    await membership.manager?.keeper[Symbol.asyncDispose]()
    await membership.certificates[Symbol.asyncDispose]()
    if (this.#own.lock.isSealing || this.#isGoingDown) await membership.manager?.process.stop()
    else await membership.manager?.process[Symbol.asyncDispose]()
  }

  #advertised<T extends { readonly advertiseAddress: string }>(request: T): T {
    return { ...request, advertiseAddress: request.advertiseAddress || (this.#parts.defaultAdvertiseAddress ?? '') }
  }

  #noMembershipError(otherwise: 'inactive' | 'not-member'): ShoalError {
    const { unloaded, locked } = this.#own
    if (unloaded !== undefined) return notLoadedError(unloaded.reason)
    return swarmStateError(locked === undefined ? otherwise : 'locked')
  }

  async #resume(before: SwarmState): Promise<void> {
    const { managers, certificateFiles, certificateFolder } = this.#own
    const state = followAddress(before)
    // A manager that outlived the daemon still uses the old address.
    if (state.advertiseAddress !== before.advertiseAddress) await managers.create(before).stop()
    await this.#own.enter(state, completeCredentials(await certificateFiles.load(), certificateFolder))
  }

  /**
   * Waits for an upgraded manager. In a rolling upgrade, the next host follows when this daemon is ready, so its
   * manager must be back by then.
   */
  async #untilUpgraded(): Promise<void> {
    if ((await this.#own.current?.manager?.process.isReplaced) !== true) return
    await this.#untilManager(
      status => this.error !== '' || status?.hasLeader === true || (status?.leaderlessMs ?? 0) > LEADERLESS_MS,
      UPGRADE_MS,
    )
  }

  async #untilManager(
    isSo: (status: ManagerStatusResponse | undefined) => boolean,
    timeoutMs = MANAGER_RESTART_MS,
  ): Promise<void> {
    const { clock } = this.#parts
    let endMs = clock.monotonicMs() + timeoutMs
    while (clock.monotonicMs() < endMs && !isSo(await this.managerStatus())) {
      // The time counts from when the process has loaded, which takes long on a slow host.
      if (this.#own.current?.manager?.process.isLoading === true) endMs = clock.monotonicMs() + timeoutMs
      await clock.sleep(MANAGER_POLL_MS)
    }
  }

  async #leaveRunning({ state, manager, agent }: Membership): Promise<string | undefined> {
    const own = this.#own
    // A manager that learns of its removal retires its state and exits, often before it has answered.
    const hasSuccessors =
      manager !== undefined &&
      ((await leaveRaft(manager.process, state.nodeId, this.#parts.logger)) || isRetired(own.managerFolder))
    await agent.removeTasks()
    await own.stop()
    // The folder is on a disk that was mounted meanwhile, and has another cluster than the one that was left.
    if (own.disk.isOfOtherNode(state.nodeId)) return undefined
    // The cluster goes on, so its secrets and keys must not stay on this host.
    if (hasSuccessors) removeRetiredState(own.managerFolder, { always: true })
    return own.forget()
  }

  async #leaveUnloaded(
    { role, reason }: UnloadedCluster,
    { force }: { readonly force: boolean },
  ): Promise<string | undefined> {
    if (role === 'manager' && !force)
      throw new ShoalError(
        'unavailable',
        'manager-leave-refused',
        `${notLoadedError(reason).message} This node may be its only manager. Use \`--force\` to leave all the same.`,
      )
    return this.#own.change(
      async () => {
        // A manager may have outlived the last daemon.
        await endManager(this.#parts.execFolder, this.#parts.clock)
        return this.#own.forget()
      },
      { inside: true },
    )
  }

  /**
   * Removes the containers that the agent has recorded. The other managers cannot be informed without the certificate.
   */
  async #leaveLocked(state: SwarmState, { force }: { readonly force: boolean }): Promise<string | undefined> {
    if (!force)
      throw new ShoalError(
        'unavailable',
        'locked-leave-refused',
        'Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.',
      )
    return this.#own.change(
      async () => {
        const agent = await this.#parts.createAgent({
          state: { ...state, managers: [] },
          dialer: createInsecureDialer(),
          dataAddress: () => state.dataAddress,
          tlsInfo: () => undefined,
          onNode: () => {},
          onManagers: () => {},
          onRootCa: () => {},
          onIssuer: () => {},
        })
        try {
          await agent.start()
          await agent.removeTasks()
        } finally {
          await agent[Symbol.asyncDispose]()
        }
        this.#own.locked = undefined
        return this.#own.forget()
      },
      { inside: true },
    )
  }
}
