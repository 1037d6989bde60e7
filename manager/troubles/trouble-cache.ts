import { make } from '../../src/api/codec/codec.ts'
import { TROUBLES_RPC } from '../../src/api/generated/methods.ts'
import type { ListTroublesResponse, Trouble, TroubleList } from '../../src/api/generated/troubles.ts'
import { newTrouble } from '../../src/api/swarm/trouble/new-trouble.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import { MANAGER_WRITE, unaryRpc, type Rpc } from '../feature/rpc.ts'
import type { TroubleSource } from '../feature/feature.ts'
import type { ObjectStore } from '../store/object-store.ts'
import { MINUTE_MS, SECOND_MS, type TroubleHooks } from './finding.ts'
import type { ManagerReachability } from './node-findings.ts'
import { TroubleMonitor } from './trouble-monitor.ts'

const COPY_INTERVAL_MS = 10 * SECOND_MS
/** Time without a leader after which the quorum is reported as lost. A normal election takes less. */
const LEADERLESS_MS = 4 * SECOND_MS
/** Time without a leader that counts as an outage: longer than a slow election, shorter than the alert's delay. */
const OUTAGE_MS = 30 * SECOND_MS
const EMPTY: TroubleList = { troubles: [], omitted: 0, isSettled: false }

export interface TroubleCacheDeps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  readonly nodeId: string
  readonly features: readonly TroubleHooks[]
  /** The voting members of Raft. */
  readonly managers: () => readonly ManagerReachability[]
  /** The time without a leader, and why there is none; undefined while there is one. */
  readonly leaderless: () => { readonly ms: number; readonly reason: string } | undefined
  /** Fetches the leader's trouble list. Undefined unless another manager is the leader. */
  readonly listFromLeader: (signal: AbortSignal) => Promise<ListTroublesResponse | undefined>
}

/**
 * Each manager's in-memory list of the cluster's troubles. Followers copy the leader's list, so that a new leader can
 * continue it and a manager without a leader can show it. Keeping it in Raft would need a quorum and free disk space,
 * and would prevent a downgrade to 0.1.0.
 */
export class TroubleCache implements TroubleSource {
  readonly #deps: TroubleCacheDeps
  #response: ListTroublesResponse = { notes: [], pending: [] }
  #monitor: TroubleMonitor | undefined
  #quorumSinceMs: number

  constructor(deps: TroubleCacheDeps) {
    this.#deps = deps
    this.#quorumSinceMs = deps.clock.nowMs()
  }

  list(): TroubleList {
    return this.#response.list ?? EMPTY
  }

  /** Whether the trouble is tracked, even if it is not listed. */
  isFound(id: string): boolean {
    return this.#monitor?.isFound(id) === true
  }

  /** Whether the trouble is probably over: recovering, or no longer detected. */
  isEnding(id: string): boolean {
    return this.#monitor?.isEnding(id) === true
  }

  /** When the last outage without a leader ended, or else when this manager started. */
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
        cause: `${reason} Running containers are not stopped, but nothing is started, moved or changed.`,
        remedy:
          'Start the missing managers, or repair the network between them. If they are lost for good, ' +
          'run "shoal swarm recover" on one that is left: it names the manager with the newest log.',
      },
      this.#deps.clock.nowMs() - ms,
    )
  }

  /** The RPC that lists troubles. It skips the round trip that confirms leadership: the list is seconds old anyway. */
  get rpc(): Rpc {
    return unaryRpc(TROUBLES_RPC.list, { ...MANAGER_WRITE, withoutLeader: 'stale' }, () => this.answer())
  }

  /** The trouble list for users. Without a leader: the lost quorum, followed by the last known troubles. */
  answer(): ListTroublesResponse {
    this.#monitor?.refresh()
    const lost = this.lostQuorum()
    if (lost === undefined) return { ...this.#response, list: this.list() }
    const { troubles: copied, omitted } = this.list()
    // Drop troubles of removed services: the copied list may be older than this manager's store.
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
      notes: [],
      pending: [],
    }
  }

  /** Creates the monitor that fills this cache while this manager is the leader. */
  createMonitor(): TroubleMonitor {
    const inherited = this.list().troubles
    this.#response = { ...this.#response, list: { ...this.list(), isSettled: false } }
    this.#monitor = new TroubleMonitor({ ...this.#deps, inherited, onList: answer => (this.#response = answer) })
    return this.#monitor
  }

  /** Periodically copies the leader's list while this manager is a follower, until the signal aborts. */
  async copyFromLeader(signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#deps.clock.sleep(COPY_INTERVAL_MS, signal)
      if ((this.#deps.leaderless()?.ms ?? 0) >= OUTAGE_MS) this.#quorumSinceMs = this.#deps.clock.nowMs()
      // Keep the last copy if the call fails, as it does with a leader of version 0.1.0.
      this.#response = (await this.#deps.listFromLeader(signal).catch(() => undefined)) ?? this.#response
    }
  }
}
