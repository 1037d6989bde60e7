import { decodeStored, encode } from '../../src/api/codec/codec.ts'
import type { Proposal } from '../../src/api/generated/raft.ts'
import type { ShoalError } from '../../src/base/errors.ts'
import type { ProposalDraft, Proposer } from './proposer.ts'

/** The receiver of committed entries: ReplicatedStore. */
export interface CommitTarget {
  readonly appliedIndex: number
  applyCommitted(index: number, proposal: Proposal | undefined): void
}

/**
 * Consensus of a single member: the twin of RaftNode, which commits at once. Entries pass through the codec, so objects
 * come out as from a real log.
 */
export class MemoryProposer implements Proposer {
  readonly #target: CommitTarget
  readonly #nowMs: () => number
  #ids = 0
  /** Error of all proposals while it is set, as on a manager without a leader. */
  failure: ShoalError | undefined
  #failures: ShoalError[] = []
  /** Proposals wait for it while it is set, as on a leader without a quorum. */
  held: Promise<void> | undefined

  constructor(target: CommitTarget, nowMs: () => number) {
    this.#target = target
    this.#nowMs = nowMs
  }

  /** Lets the next proposal fail. */
  failOnce(failure: ShoalError): void {
    this.#failures.push(failure)
  }

  newRequestId(): string {
    return `request-${this.#target.appliedIndex}-${this.#ids++}`
  }

  async propose(draft: ProposalDraft, signal?: AbortSignal): Promise<number> {
    signal?.throwIfAborted()
    await this.held
    const failure = this.#failures.shift() ?? this.failure
    if (failure !== undefined) throw failure
    const index = this.#target.appliedIndex + 1
    const bytes = encode('Proposal', { ...draft, proposedAtMs: this.#nowMs() })
    this.#target.applyCommitted(index, decodeStored('Proposal', bytes))
    return index
  }
}
