import type { Trouble, TroubleList } from '../../src/api/generated/troubles.ts'

/** The cluster's troubles, as one manager knows them. */
export interface TroubleSource {
  /** On the leader the present list, a few seconds old at most; elsewhere the last one that it heard. Costs nothing. */
  list(): TroubleList
  /** Whether the leader finds this trouble, also if it has not lasted long enough to be listed. */
  isFound(id: string): boolean
  /** Whether a listed trouble seems to be over, and is kept only in case it comes back. */
  isEnding(id: string): boolean
  /** While this manager has no leader: that trouble, since the moment of the loss. An election is none. */
  lostQuorum(): Trouble | undefined
  /** Since when this manager has run with a leader, apart from elections. */
  quorumSinceMs(): number
}
