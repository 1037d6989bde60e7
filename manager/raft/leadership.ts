import { channelUntil, type Channel } from '../../src/base/async/channel.ts'

/** The present leader, as far as this node knows. */
export interface Leadership {
  /** This node leads, and has applied everything that was committed before its term. */
  readonly isLeader: boolean
  /** Raft id; 0 without a known leader. */
  readonly leaderId: number
  /** "host:port"; '' if the leader or its address is unknown. */
  readonly leaderAddr: string
  readonly term: number
}

/** Changes buffered for a slow watcher: they are seconds apart. */
const WATCH_CHANGES_MAX = 64

/** Holds the present leadership and notifies watchers of changes. */
export class LeadershipBoard {
  #current: Leadership = { isLeader: false, leaderId: 0, leaderAddr: '', term: 0 }
  readonly #watchers = new Set<Channel<Leadership>>()

  get current(): Leadership {
    return this.#current
  }

  /** Notifies watchers if anything differs. */
  set(next: Leadership): void {
    const { isLeader, leaderId, leaderAddr, term } = this.#current
    if (
      next.isLeader === isLeader &&
      next.leaderId === leaderId &&
      next.leaderAddr === leaderAddr &&
      next.term === term
    )
      return
    this.#current = next
    for (const watcher of [...this.#watchers]) if (!watcher.push(next)) this.#watchers.delete(watcher)
  }

  /** The present leadership, then each change. Rejects with the signal's reason; a slow reader gets `lagged`. */
  watch(signal: AbortSignal): AsyncIterable<Leadership> {
    const channel = channelUntil<Leadership>(signal, WATCH_CHANGES_MAX, ended => this.#watchers.delete(ended))
    channel.push(this.#current)
    this.#watchers.add(channel)
    return channel
  }

  /** Ends all watches. */
  close(error: unknown): void {
    for (const watcher of [...this.#watchers]) watcher.fail(error)
    this.#watchers.clear()
  }
}
