import type { Proposal } from '../../src/api/generated/raft.ts'
import type { SnapshotHeader } from '../../src/api/generated/snapshot.ts'
import type { RaftMember } from '../../src/api/generated/raft.ts'

/** A snapshot that was read and can be installed. */
export interface StagedSnapshot {
  readonly header: SnapshotHeader
}

/** The state machine that consensus feeds: manager/store's ReplicatedStore, which has the contract of each method. */
export interface StateMachine {
  readonly appliedIndex: number
  readonly objectCount: number
  applyCommitted(index: number, proposal: Proposal | undefined): void
  snapshot(members: {
    readonly members: readonly RaftMember[]
    readonly removed: readonly number[]
  }): AsyncIterable<Uint8Array>
  stage(records: AsyncIterable<Uint8Array>): Promise<StagedSnapshot>
  install(staged: StagedSnapshot, note: Uint8Array): Promise<void>
  note(): Uint8Array | undefined
  flush(): Promise<number>
}
