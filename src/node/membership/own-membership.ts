import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Node } from '../../api/generated/objects.ts'
import { isDiskFull, ShoalError } from '../../base/errors.ts'
import { swarmStateError } from '../../api/swarm/swarm-state-error.ts'
import { CertificateFiles } from '../../platform/certificates/certificate-files.ts'
import { memberDialer } from '../member-dialer.ts'
import { NodeCertificates, type NodeCredentials } from '../node-certificates.ts'
import { NodeLock } from '../node-lock.ts'
import { OwnManagers, type OwnManager } from '../own-manager.ts'
import { StateFile } from '../state-file.ts'
import type { NodeAgent, SwarmNodeParts } from '../swarm-node-parts.ts'
import type { SwarmState } from '../swarm-state.ts'

/** A manager has just answered, so a session that takes this long is not merely slow. */
const JOIN_TIMEOUT_MS = 120_000

/** This host's running components as a member of a cluster. */
export interface Membership {
  readonly state: SwarmState
  readonly certificates: NodeCertificates
  readonly agent: NodeAgent
  manager: OwnManager | undefined
}

/** This host's membership on disk and in memory. Starts and ends as a whole; changes run one at a time. */
export class OwnMembership {
  readonly parts: SwarmNodeParts
  readonly folder: string
  readonly managerFolder: string
  readonly certificateFolder: string
  readonly certificateFiles: CertificateFiles
  readonly stateFile: StateFile<SwarmState>
  readonly lock: NodeLock
  readonly managers: OwnManagers
  /** The stored state of a manager that waits for the unlock key. */
  locked: SwarmState | undefined
  /** Why the membership could not be restored after a restart; else empty. */
  failure = ''
  readonly #onNode: (node: Node) => void
  #current: (Omit<Membership, 'state'> & { state: SwarmState }) | undefined
  #isChanging = false
  /** A write of the state has failed, so the file may be older. */
  #isFileBehind = false

  /** @param onNode called with the managers' record of this node, at each change */
  constructor(parts: SwarmNodeParts, onNode: (node: Node) => void) {
    this.parts = parts
    this.folder = join(parts.dataFolder, 'swarm')
    this.managerFolder = join(this.folder, 'manager')
    this.certificateFolder = join(this.folder, 'certificates')
    this.stateFile = new StateFile(join(this.folder, 'state.json'))
    this.lock = new NodeLock(join(this.folder, 'lock.json'), parts.random)
    this.certificateFiles = new CertificateFiles(this.certificateFolder, this.lock.ring)
    this.managers = new OwnManagers(parts, {
      stateFolder: this.managerFolder,
      certificateFolder: this.certificateFolder,
      lock: this.lock,
    })
    this.#onNode = onNode
  }

  get current(): Membership | undefined {
    return this.#current
  }
  get isChanging(): boolean {
    return this.#isChanging
  }

  /**
   * Runs `work` exclusively. @param options.inside whether it requires a membership
   * @throws ShoalError `membership-changing` (unavailable), `swarm-member` when it requires a host without one
   */
  async change<T>(work: () => Promise<T>, options: { readonly inside?: boolean } = {}): Promise<T> {
    if (this.#isChanging)
      throw new ShoalError(
        'unavailable',
        'membership-changing',
        'This node is joining or leaving a swarm right now. Wait until that is done and try again.',
      )
    if ((this.#current !== undefined || this.locked !== undefined) && options.inside !== true)
      throw swarmStateError('member')
    this.#isChanging = true
    try {
      return await work()
    } finally {
      this.#isChanging = false
    }
  }

  /**
   * Stores everything, then starts the manager (if this host is one) and the agent. A failure stops both, but keeps
   * what was stored.
   */
  async enter(state: SwarmState, credentials: NodeCredentials, joinAddress?: string): Promise<void> {
    this.failure = ''
    const { clock, random, logger } = this.parts
    const stateOfNow = (): SwarmState => this.#current?.state ?? state
    const certificates = new NodeCertificates(
      {
        files: this.certificateFiles,
        clock,
        random,
        logger,
        createDialer: source => memberDialer(stateOfNow, source),
        managers: () => stateOfNow().managers.map(({ addr }) => addr),
        // On a manager, UnlockKeyWatcher follows the unlock key.
        onUnlockKey: unlockKey => {
          if (unlockKey !== '' && this.#current?.manager === undefined && !this.lock.isSealing)
            this.lock.change(unlockKey)
        },
        ownManager: () => this.#current?.manager?.process.client,
        onChange: () => this.#current?.agent.reportTlsInfo(),
      },
      credentials,
    )
    const wasStored = existsSync(this.stateFile.path)
    try {
      await certificates.save()
      this.stateFile.write(state)
    } catch (err) {
      // After a restart the files are there, and the node must obey also with a full disk.
      if (!wasStored || !isDiskFull(err)) throw err
      logger.warn('cannot store the membership of this host again', { err })
      this.#isFileBehind = true
    }
    let manager: OwnManager | undefined
    let agent: NodeAgent | undefined
    try {
      if (state.role === 'manager') manager = this.managers.start(state, certificates, joinAddress)
      agent = await this.parts.createAgent({
        state,
        dialer: memberDialer(stateOfNow, certificates.source),
        tlsInfo: () => certificates.tlsInfo,
        dataAddress: () => stateOfNow().dataAddress,
        onNode: node => {
          this.#onNode(node)
        },
        onManagers: managers => {
          this.#rememberManagers(managers)
        },
        onRootCa: rootPem => {
          certificates.trust(rootPem)
        },
        onIssuer: keyDigest => certificates.followIssuer(keyDigest),
      })
      this.#current = { state, certificates, agent, manager }
      await agent.start()
    } catch (error) {
      this.#current = undefined
      await stopAll({ agent, certificates, manager })
      throw error
    }
    certificates.start()
  }

  /** Waits for the session. @throws ShoalError `swarm-pending` (unavailable); attempts continue */
  async untilJoined(): Promise<void> {
    if (this.#current === undefined) return
    const timeout = new AbortController()
    const timer = this.parts.clock.after(JOIN_TIMEOUT_MS, () => timeout.abort(swarmStateError('pending')))
    try {
      await this.#current.agent.untilReady(timeout.signal)
    } finally {
      timer.cancel()
    }
  }

  /** Stops everything, and removes the stored membership. */
  async end(): Promise<void> {
    if (this.#current !== undefined) await stopAll(this.#current)
    this.#current = undefined
    this.forget()
  }

  /** Durable when it returns. If the state cannot be written, it is not used either. */
  remember(state: SwarmState): void {
    if (this.#current === undefined) return
    if (!this.#isFileBehind && JSON.stringify(state) === JSON.stringify(this.#current.state)) return
    this.stateFile.write(state)
    this.#isFileBehind = false
    this.#current.state = state
  }

  /** Deletes the stored state of a cluster that this host has left. */
  forget(): void {
    this.failure = ''
    rmSync(this.folder, { recursive: true, force: true })
    this.lock.load()
  }

  /** A full disk must not end the session that brought the list. */
  #rememberManagers(managers: SwarmState['managers']): void {
    if (this.#current === undefined || managers.length === 0) return
    const state = { ...this.#current.state, managers }
    try {
      this.remember(state)
    } catch (err) {
      this.parts.logger.warn('cannot store the list of managers', { err })
      this.#current.state = state
      this.#isFileBehind = true
    }
  }
}

/** Stops a manager's watchers, then its process. */
export async function stopManager({ keeper, process }: OwnManager): Promise<void> {
  await keeper[Symbol.asyncDispose]()
  await process.stop()
}

async function stopAll({
  agent,
  certificates,
  manager,
}: Pick<Membership, 'certificates' | 'manager'> & { readonly agent: NodeAgent | undefined }): Promise<void> {
  await agent?.[Symbol.asyncDispose]()
  await manager?.keeper[Symbol.asyncDispose]()
  await certificates[Symbol.asyncDispose]()
  await manager?.process.stop()
}
