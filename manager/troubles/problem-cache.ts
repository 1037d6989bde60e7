import { make } from '../../src/api/codec/codec.ts'
import { TROUBLES_RPC } from '../../src/api/generated/methods.ts'
import type { ListTroublesResponse, Trouble, TroubleList } from '../../src/api/generated/troubles.ts'
import { newTrouble } from '../../src/api/swarm/trouble/new-trouble.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import { MANAGER_WRITE, unaryRpc, type Rpc } from '../feature/rpc.ts'
import type { TroubleSource } from '../feature/trouble-source.ts'
import type { ObjectStore } from '../store/object-store.ts'
import { MINUTE_MS, SECOND_MS, type ProblemHooks } from './finding.ts'
import type { ManagerReachability } from './node-findings.ts'
import { ProblemMonitor } from './problem-monitor.ts'

const COPY_INTERVAL_MS = 10 * SECOND_MS
/** An election takes less. */
const LEADERLESS_MS = 4 * SECOND_MS
/** Longer than a slow election, and shorter than any loss of the quorum that is alerted. */
const OUTAGE_MS = 30 * SECOND_MS
const EMPTY: TroubleList = { troubles: [], omitted: 0, isSettled: false }

export interface ProblemCacheDeps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  readonly nodeId: string
  readonly features: readonly ProblemHooks[]
  /** The voters. */
  readonly managers: () => readonly ManagerReachability[]
  /** The time without a leader, and why there is none; undefined while there is one. */
  readonly leaderless: () => { readonly ms: number; readonly reason: string } | undefined
  /** Undefined unless another manager leads. */
  readonly listFromLeader: (signal: AbortSignal) => Promise<ListTroublesResponse | undefined>
}

/**
 * A manager's list of troubles. Followers copy the leader's, so that a new leader goes on with it, and a manager
 * without a leader can show it. Storing it would need a quorum and a free disk, and would end the way back to 0.1.0.
 */
export class ProblemCache implements TroubleSource {
  readonly #deps: ProblemCacheDeps
  #response: ListTroublesResponse = {}
  #monitor: ProblemMonitor | undefined
  #quorumSinceMs: number

  constructor(deps: ProblemCacheDeps) {
    this.#deps = deps
    this.#quorumSinceMs = deps.clock.nowMs()
  }

  list(): TroubleList {
    return this.#response.list ?? EMPTY
  }

  isFound(id: string): boolean {
    return this.#monitor?.isFound(id) === true
  }

  isEnding(id: string): boolean {
    return this.#monitor?.isEnding(id) === true
  }

  quorumSinceMs(): number {
    return this.#quorumSinceMs
  }

  lostQuorum(): Trouble | undefined {
    const { ms = 0, reason = '' } = this.#deps.leaderless() ?? {}
    // Without a reason, this manager has not joined yet.
    if (ms < LEADERLESS_MS || reason === '') return undefined
    return newTrouble(
      {
        kind: 'quorum-lost',
        key: 'cluster',
        subject: { type: 'cluster', id: this.#deps.store.view().cluster()?.id ?? '', name: '' },
        isCritical: true,
        tellAfterMs: MINUTE_MS,
        title: 'The cluster has no leader',
        cause: `${reason} Containers keep running, but nothing is restarted, moved or changed.`,
        remedy:
          'Start the missing managers, or repair the network between them. If they are lost for good, ' +
          'run "shoal swarm recover" on one that is left: it names the manager with the newest log.',
      },
      this.#deps.clock.nowMs() - ms,
    )
  }

  /** It confirms no leadership, which would cost a round of messages: the list is seconds old anyway. */
  get rpc(): Rpc {
    return unaryRpc(TROUBLES_RPC.list, { ...MANAGER_WRITE, withoutLeader: 'stale' }, () => this.answer())
  }

  /** The list for users; without a leader, the last one that is known follows that trouble. */
  answer(): ListTroublesResponse {
    this.#monitor?.refresh()
    const lost = this.lostQuorum()
    if (lost === undefined) return { ...this.#response, list: this.list() }
    const { troubles: copied, omitted } = this.list()
    // The copy may be older than this manager's state.
    const view = this.#deps.store.view()
    const troubles = copied.filter(({ subject }) => subject?.type !== 'service' || view.get('service', subject.id))
    const managers = this.#deps.managers()
    const isOfManager = ({ kind, subject }: Trouble): boolean =>
      (kind === 'node-down' || kind === 'manager-unreachable') && managers.some(({ nodeId }) => nodeId === subject?.id)
    const first = { ...lost, explains: troubles.filter(isOfManager).map(({ id }) => id) }
    const reachableManagers = managers.filter(({ isReachable }) => isReachable).length
    return {
      list: { troubles: [first, ...troubles.filter(each => !isOfManager(each))], omitted, isSettled: false },
      counts: make('ClusterCounts', {
        ...this.#response.counts,
        managers: managers.length,
        reachableManagers,
        leader: '',
      }),
    }
  }

  /** What fills the list while this manager leads. */
  createMonitor(): ProblemMonitor {
    const inherited = this.list().troubles
    this.#response = { ...this.#response, list: { ...this.list(), isSettled: false } }
    this.#monitor = new ProblemMonitor({ ...this.#deps, inherited, onList: answer => (this.#response = answer) })
    return this.#monitor
  }

  /** Copies the list of another leader, until the signal aborts. */
  async copyFromLeader(signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#deps.clock.sleep(COPY_INTERVAL_MS, signal)
      if ((this.#deps.leaderless()?.ms ?? 0) >= OUTAGE_MS) this.#quorumSinceMs = this.#deps.clock.nowMs()
      // The last copy stays without an answer, as from a leader of 0.1.0.
      this.#response = (await this.#deps.listFromLeader(signal).catch(() => undefined)) ?? this.#response
    }
  }
}
