import type { SnapshotChunk } from '../../src/api/generated/raft.ts'
import { abortable } from '../../src/base/async/abort.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { recordsOfChunks } from './snapshot-stream.ts'
import type { StagedSnapshot, StateMachine } from './state-machine.ts'

/** Receives a state from the leader, and stages it beside the present one until the core accepts it. One at a time. */
export class SnapshotReceiver {
  readonly #machine: StateMachine
  #receiving: { readonly term: number; readonly end: AbortController } | undefined
  #staged: { readonly index: number; readonly snapshot: StagedSnapshot } | undefined

  constructor(machine: StateMachine) {
    this.#machine = machine
  }

  /**
   * Stages a state of `index`, and keeps it while `offer` passes it to the core. A later leader's state ends the
   * present transfer, whose sender may have vanished, so that its next attempt succeeds.
   * @throws ShoalError `snapshot-busy` (unavailable), `snapshot-malformed` (invalid-argument)
   */
  async receive(
    { index, term }: { readonly index: number; readonly term: number },
    chunks: AsyncIterator<SnapshotChunk>,
    offer: () => Promise<void>,
  ): Promise<void> {
    if (this.#receiving !== undefined) {
      const busy = new ShoalError('unavailable', 'snapshot-busy', 'another snapshot is being received')
      if (term > this.#receiving.term) this.#receiving.end.abort(busy)
      throw busy
    }
    const end = new AbortController()
    this.#receiving = { term, end }
    const next = (): Promise<IteratorResult<SnapshotChunk>> => {
      end.signal.throwIfAborted()
      return abortable(chunks.next(), end.signal)
    }
    try {
      const snapshot = await this.#machine.stage(recordsOfChunks({ next }))
      if (snapshot.header.version !== index)
        throw new ShoalError(
          'invalid-argument',
          'snapshot-malformed',
          `the snapshot is of index ${snapshot.header.version}, not ${index}; it is sent again`,
        )
      this.#staged = { index, snapshot }
      await offer()
    } finally {
      this.#staged = undefined
      this.#receiving = undefined
    }
  }

  /** The staged state that the core has accepted. @throws ShoalError `snapshot-missing` (internal) */
  accepted(index: number): StagedSnapshot {
    if (this.#staged?.index !== index)
      throw new ShoalError(
        'internal',
        'snapshot-missing',
        `the core accepted a snapshot at ${index} that was not received`,
      )
    return this.#staged.snapshot
  }
}
