import { join } from 'node:path'
import { RAFT_MEMBERSHIP_RPC } from '../api/generated/methods.ts'
import type { Logger } from '../base/logger.ts'
import { createInsecureDialer } from '../platform/rpc/grpc-dialer.ts'
import { UnlockKeyWatcher } from './unlock-key-watcher.ts'
import type { ManagerOrders } from './manager-config.ts'
import { ManagerProcess } from './manager-process.ts'
import type { NodeCertificates } from './node-certificates.ts'
import type { NodeLock } from './node-lock.ts'
import type { SwarmNodeParts } from './swarm-node-parts.ts'
import type { SwarmState } from './swarm-state.ts'
import { unlockByManager } from './unlock-by-manager.ts'

/** Without a leader the calls fail sooner. With a slow one, giving up would leave a member that never votes again. */
const LEAVE_TIMEOUT_MS = 15_000

/** Orders for a manager process, besides its keys. */
export type StartOrders = Pick<ManagerOrders, 'bootstrap' | 'restore' | 'forceNewCluster'>

/** This host's manager, and the watcher of its unlock key. */
export interface OwnManager {
  readonly process: ManagerProcess
  readonly keeper: UnlockKeyWatcher
}

/** The folders of a host's manager, and the lock that decrypts them. */
export interface ManagerPlace {
  readonly stateFolder: string
  readonly certificateFolder: string
  readonly lock: NodeLock
}

/** Creates this host's manager processes: one at a time, all in the same folders. */
export class OwnManagers {
  readonly #parts: SwarmNodeParts
  readonly #place: ManagerPlace
  #orders: StartOrders = {}

  constructor(parts: SwarmNodeParts, place: ManagerPlace) {
    this.#parts = parts
    this.#place = place
  }

  /** Passes `orders` to every process that starts while `work` runs, also after a restart. */
  async withOrders<T>(orders: StartOrders, work: () => Promise<T>): Promise<T> {
    this.#orders = orders
    try {
      return await work()
    } finally {
      this.#orders = {}
    }
  }

  /** Starts the process, or adopts one from an earlier daemon. */
  start(state: SwarmState, certificates: NodeCertificates, joinAddress?: string): OwnManager {
    const { clock, logger } = this.#parts
    const process = this.create(state, joinAddress)
    process.start()
    const keeper = new UnlockKeyWatcher({ lock: this.#place.lock, client: process.client, certificates, clock, logger })
    keeper.start()
    return { process, keeper }
  }

  /** Creates the process without starting it. */
  create(state: SwarmState, through?: string): ManagerProcess {
    const contacts = state.managers.filter(peer => peer.nodeId !== state.nodeId).map(({ addr }) => addr)
    const joinAddress = through ?? contacts[0]
    const { clock, random, logger, execFolder, managerProgram, onManagerStarted, logLevel, raftTickMs } = this.#parts
    const { stateFolder, certificateFolder } = this.#place
    return new ManagerProcess(
      {
        nodeId: state.nodeId,
        clusterId: state.clusterId,
        listenAddress: state.listenAddress,
        advertiseAddress: state.advertiseAddress,
        socketPath: join(execFolder, 'manager.sock'),
        certificateFolder,
        stateFolder,
        logLevel,
        contacts,
        ...(raftTickMs === undefined ? {} : { raftTickMs }),
        ...(joinAddress === undefined ? {} : { joinAddress }),
      },
      {
        program: managerProgram,
        ...(onManagerStarted === undefined ? {} : { onStarted: onManagerStarted }),
        clock,
        random,
        logger,
        dialer: createInsecureDialer(),
        execFolder,
        orders: () => this.#allOrders(),
      },
    )
  }

  /**
   * Gets the unlock key from a manager that a crashed daemon left running. Stops a manager that does not provide it.
   */
  async unlockByRunning(state: SwarmState): Promise<boolean> {
    const manager = this.create(state)
    if (await unlockByManager(this.#place.lock, manager, this.#parts)) {
      await manager[Symbol.asyncDispose]()
      return true
    }
    await manager.stop()
    return false
  }

  #allOrders(): ManagerOrders {
    const { keys, isSealing } = this.#place.lock.ring.state
    return {
      ...this.#orders,
      ring: { keys: keys.map(({ id, key }) => ({ id, key: Buffer.from(key).toString('base64') })), isSealing },
    }
  }
}

/** Removes this manager from the Raft group, if possible. @returns whether other managers go on without it */
export async function leaveRaft({ client }: ManagerProcess, nodeId: string, logger: Logger): Promise<boolean> {
  try {
    // The last member needs no removal: the cluster ends with it.
    const { members } = await client.unary(RAFT_MEMBERSHIP_RPC.members, {}, { timeoutMs: LEAVE_TIMEOUT_MS })
    if (members.length <= 1) return false
    await client.unary(RAFT_MEMBERSHIP_RPC.leave, { nodeId }, { timeoutMs: LEAVE_TIMEOUT_MS })
    return true
  } catch (err) {
    logger.warn('cannot inform the other managers that this one leaves; remove it there with docker node rm --force', {
      err,
    })
    return false
  }
}
