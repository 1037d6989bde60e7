import { rmSync } from 'node:fs'
import { join } from 'node:path'
import type { StateSummary } from '../../api/swarm/state-summary.ts'
import { swarmStateError } from '../../api/swarm/swarm-state-error.ts'
import type { RestoreRequest } from '../recovery/restore-request.ts'
import { portOf } from '../address-parts.ts'
import { withoutInterface } from '../follow-address.ts'
import { foundCluster, type InitRequest } from '../found-cluster.ts'
import { listenFor, resolveAddress } from '../host-address.ts'
import type { NodeCredentials } from '../node-certificates.ts'
import type { StartOrders } from '../own-manager.ts'
import { receiveBackup } from '../recovery/receive-backup.ts'
import type { SwarmState } from '../swarm-state.ts'
import { stopManager, type OwnMembership } from './own-membership.ts'

/**
 * Makes this host the first or only manager of a cluster: a new one, a restored one, or its own without the other
 * managers.
 */
export class Founding {
  readonly #own: OwnMembership
  /** A backup while it is restored. Outside DATA/swarm, so that a failed upload leaves that folder alone. */
  readonly #backupFile: string

  constructor(own: OwnMembership) {
    this.#own = own
    this.#backupFile = join(own.parts.dataFolder, 'restore.backup')
  }

  /** Creates a cluster with this host as its first manager. @returns the node id */
  async init(request: InitRequest): Promise<string> {
    return this.#own.change(async () => {
      const { state, credentials, bootstrap } = await foundCluster(request, this.#own.parts)
      await this.#found(state, credentials, { bootstrap }, bootstrap.unlockKey)
      return state.nodeId
    })
  }

  /** Restores a cluster from a backup, with this host as its only manager. Keeps its CA, tokens and objects. */
  async restore(request: RestoreRequest): Promise<{ readonly nodeId: string; readonly summary: StateSummary }> {
    return this.#own.change(async () => {
      const file = this.#backupFile
      try {
        const { state, credentials, restore, unlockKey, summary } = await receiveBackup(request, file, this.#own.parts)
        await this.#found(state, credentials, { restore }, unlockKey)
        return { nodeId: state.nodeId, summary }
      } finally {
        rmSync(file, { force: true })
      }
    })
  }

  /** Force-new-cluster: makes this manager the only one, with its current state. @returns the node id */
  async forceNew(request: InitRequest): Promise<string> {
    const own = this.#own
    if (own.locked !== undefined) throw swarmStateError('locked')
    const membership = own.current
    if (membership === undefined) throw swarmStateError('starting')
    const { manager: old, certificates } = membership
    if (old === undefined) throw swarmStateError('worker')
    return own.change(
      async () => {
        const { state } = membership
        const listenAddress = request.listenAddress === '' ? state.listenAddress : resolveAddress(request.listenAddress)
        const advertiseAddress =
          request.advertiseAddress === ''
            ? state.advertiseAddress
            : resolveAddress(request.advertiseAddress, portOf(listenAddress))
        own.remember({
          ...(request.advertiseAddress === '' ? state : withoutInterface(state)),
          listenAddress: listenFor(advertiseAddress, listenAddress),
          advertiseAddress,
          managers: [{ nodeId: state.nodeId, addr: advertiseAddress }],
        })
        await stopManager(old)
        // If the process ends before it leads, the next one repeats this. No other manager can have joined by then.
        await own.managers.withOrders({ forceNewCluster: true }, async () => {
          membership.manager = own.managers.start(membership.state, certificates)
          await membership.manager.process.untilReady()
        })
        own.parts.logger.warn(
          'this manager is now the only one of its cluster: the others are workers as soon as they hear of it',
          { clusterId: state.clusterId },
        )
        return state.nodeId
      },
      { inside: true },
    )
  }

  /** Gives up a cluster whose init or restore was interrupted before the client got an answer. */
  async undo(state: SwarmState): Promise<void> {
    this.#own.parts.logger.warn('starting a cluster was interrupted before it was there: undone')
    await this.#own.managers.create(state).stop()
    rmSync(this.#backupFile, { force: true })
    this.#own.forget()
  }

  /** Starts this host's manager with `orders`, and waits until it leads. */
  async #found(
    state: SwarmState,
    credentials: NodeCredentials,
    orders: Pick<StartOrders, 'bootstrap' | 'restore'>,
    unlockKey: string,
  ): Promise<void> {
    const own = this.#own
    try {
      own.begin(unlockKey)
      await own.managers.withOrders(orders, async () => {
        await own.enter(state, credentials)
        await own.current?.manager?.process.untilReady()
      })
      // A cluster must not run with `isFounding` on disk, because the next daemon would give it up.
      const { isFounding: _done, ...rest } = own.current?.state ?? state
      own.remember(rest)
    } catch (error) {
      // So that the user can try again.
      await own.abandon(state.nodeId)
      throw error
    }
    await own.untilJoined()
  }
}
