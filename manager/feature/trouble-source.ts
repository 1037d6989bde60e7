import type { Trouble, TroubleList } from '../../src/api/generated/troubles.ts'

/** The cluster's troubles, as one manager knows them. */
export interface TroubleSource {
  /** The cached list: at most a few seconds old on the leader, and the last one received on other managers. */
  list(): TroubleList
  /** Whether the leader finds this trouble, also if it has not lasted long enough to be listed. */
  isFound(id: string): boolean
  /** Whether a listed trouble seems to be over, and is kept only in case it comes back. */
  isEnding(id: string): boolean
  /** The lost-quorum trouble while this manager has no leader, dated from the loss. Elections do not count. */
  lostQuorum(): Trouble | undefined
  /** Since when this manager has run with a leader, apart from elections. */
  quorumSinceMs(): number
}
