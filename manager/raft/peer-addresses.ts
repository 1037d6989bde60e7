import type { RaftMember } from '../../src/api/generated/raft.ts'

/** Addresses of the other members: those in the log, or newer ones found since (D-710). */
export class PeerAddresses {
  readonly #logged = new Map<number, string>()
  readonly #found = new Map<number, string>()

  /** Sets the members from the log. An address changed there replaces one that was found before. */
  setMembers(members: readonly RaftMember[]): void {
    const before = new Map(this.#logged)
    this.#logged.clear()
    for (const { raftId, addr } of members) this.#logged.set(raftId, addr)
    for (const raftId of [...this.#found.keys()])
      if (this.#logged.get(raftId) !== before.get(raftId)) this.#found.delete(raftId)
  }

  /** Sets a newer address of a member; ignored for other nodes. */
  found(raftId: number, addr: string): void {
    const logged = this.#logged.get(raftId)
    if (logged === addr) this.#found.delete(raftId)
    else if (logged !== undefined) this.#found.set(raftId, addr)
  }

  has(raftId: number): boolean {
    return this.#logged.has(raftId)
  }

  /** Undefined for a node that is not a member. */
  addressOf(raftId: number): string | undefined {
    return this.#found.get(raftId) ?? this.#logged.get(raftId)
  }

  get ids(): Iterable<number> {
    return this.#logged.keys()
  }
}
