import type { ContactAnswer } from '../../api/generated/control.ts'
import { MANAGER_ADMIN_RPC } from '../../api/generated/methods.ts'
import { poll } from '../../base/async/poll.ts'
import { ShoalError } from '../../base/errors.ts'
import { parseJoinToken } from '../../ca/join-token.ts'
import { splitPemCertificates } from '../../ca/pem.ts'
import { rootDigest } from '../../ca/root-ca.ts'
import { swarmStateError } from '../../api/swarm/swarm-state-error.ts'
import { resolveRemote } from '../host-address.ts'
import { fetchRoot, type JoinRequest } from '../join-cluster.ts'
import { withContacts, type SwarmState } from '../swarm-state.ts'
import { stopManager, type OwnMembership } from './own-membership.ts'

/** An unreachable host is detected after three seconds. */
const MEET_TIMEOUT_MS = 10_000
const REFUSAL_TIMEOUT_MS = 10_000
const POLL_MS = 100

/** Handles address changes of this host and of its cluster's managers. */
export class AddressChanges {
  readonly #own: OwnMembership

  constructor(own: OwnMembership) {
    this.#own = own
  }

  /** Whether this host's manager has no leader, or this worker has no session. */
  async isCutOff(): Promise<boolean> {
    const membership = this.#own.current
    if (membership === undefined) return false
    return membership.manager === undefined
      ? !membership.agent.isConnected
      : (await membership.manager.process.status())?.hasLeader === false
  }

  /** Changes this host's address: restarts its manager, which informs the others. Tasks keep running. */
  async moveTo(state: SwarmState): Promise<void> {
    const own = this.#own
    const membership = own.current
    if (membership === undefined) throw swarmStateError('not-member')
    if (state.advertiseAddress === membership.state.advertiseAddress) return own.remember(state)
    await own.change(
      async () => {
        const { manager, agent, certificates } = membership
        own.remember(state)
        if (manager !== undefined) {
          await stopManager(manager)
          membership.manager = own.managers.start(membership.state, certificates)
        }
        await agent.useManagers(membership.state.managers.map(({ addr }) => addr))
      },
      { inside: true },
    )
  }

  /** Adds addresses to look for managers at, for when those in the log or in this worker's memory are outdated. */
  async meetManagers(addresses: readonly string[]): Promise<readonly ContactAnswer[]> {
    const membership = this.#own.current
    if (membership === undefined) throw swarmStateError('not-member')
    if (addresses.length === 0) return []
    const { manager, agent } = membership
    const answers =
      manager === undefined
        ? addresses.map(addr => ({ addr, nodeId: '', error: '' }))
        : (
            await manager.process.client.unary(
              MANAGER_ADMIN_RPC.meetManagers,
              { addrs: addresses },
              { timeoutMs: MEET_TIMEOUT_MS },
            )
          ).answers
    this.#own.remember(withContacts(membership.state, answers))
    const found = answers.filter(({ error }) => error === '').map(({ addr }) => addr)
    if (!agent.isConnected && found.length > 0)
      await agent.useManagers(manager === undefined ? found : [membership.state.advertiseAddress, ...found])
    return answers
  }

  /**
   * Whether the token belongs to the cluster of this worker, which has lost its session. Otherwise it must leave before
   * it joins, as in Docker.
   */
  canRejoin(token: string): boolean {
    const membership = this.#own.current
    if (membership === undefined || membership.state.role !== 'worker' || membership.agent.isConnected) return false
    try {
      const { rootDigest: wanted } = parseJoinToken(token)
      return splitPemCertificates(membership.certificates.rootPem).some(root => rootDigest(root) === wanted)
    } catch (error) {
      if (error instanceof ShoalError) return false
      throw error
    }
  }

  /** Reconnects to managers at the remote addresses, with the same node identity and tasks. Waits for the session. */
  async rejoin({ remoteAddresses, token }: JoinRequest): Promise<void> {
    const own = this.#own
    await own.change(
      async () => {
        const addresses = await Promise.all(remoteAddresses.map(resolveRemote))
        const [address] = addresses
        const membership = own.current
        if (membership === undefined || address === undefined)
          throw new ShoalError('invalid-argument', 'bad-address', 'at least 1 RemoteAddr is required to join')
        await fetchRoot(address, token, own.parts.clock)
        own.remember({ ...membership.state, managers: addresses.map(addr => ({ nodeId: '', addr })) })
        const { agent } = membership
        await agent.useManagers(addresses)
        // The refusal may be that of other managers, at the old address. If it lasts, this node was removed.
        const patience = { clock: own.parts.clock, intervalMs: POLL_MS, timeoutMs: REFUSAL_TIMEOUT_MS }
        if (!(await poll(() => agent.isConnected || agent.refusal === '', patience))) throw swarmStateError('member')
        await own.untilJoined()
      },
      { inside: true },
    )
  }
}
