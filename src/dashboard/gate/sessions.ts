import type { Role, Session } from '../../api/dashboard/access.ts'

/** The holder of a session key. */
export interface Visitor {
  readonly name: string
  readonly role: Role
  /** Calls `end` when the session expires or is revoked. @returns a function that cancels this */
  onEnd(end: () => void): () => void
}

/** The source of a gate's sessions. Both methods throw ShoalError `unavailable` while they cannot decide. */
export interface Sessions {
  /** Exchanges a link's token for a session; undefined for a token that is not valid. */
  open(token: string): Session | undefined
  /** Undefined for a key that is not valid. */
  find(key: string): Visitor | undefined
}
