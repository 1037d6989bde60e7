import type { ClientRequest, StoreAction } from '../../src/api/generated/raft.ts'

/** The content of a log entry to propose; see Proposal in proto/raft.proto. */
export interface ProposalDraft {
  readonly requestId: string
  readonly after: string
  readonly actions: readonly StoreAction[]
  readonly requests: readonly ClientRequest[]
}

/**
 * Consensus from the store's view: manager/raft's RaftNode, or its twin, which commits at once. The proposer calls the
 * store's apply (see ReplicatedStore) for each committed entry, its own or another's, in log order, before propose()
 * resolves.
 */
export interface Proposer {
  /** Creates a unique id. */
  newRequestId(): string
  /**
   * Resolves to the entry's raft index after it was applied here.
   * @throws ShoalError `not-leader`, `no-leader`, `proposal-lost` (unavailable)
   */
  propose(draft: ProposalDraft, signal?: AbortSignal): Promise<number>
}
