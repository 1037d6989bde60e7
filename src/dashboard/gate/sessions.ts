import type { ApiRole, Session } from '../../api/dashboard/access.ts'
import type { StackScope } from '../../api/swarm/stack-scope.ts'

/** The holder of a session key. */
export interface Visitor {
  readonly name: string
  readonly role: ApiRole
  readonly stacks?: StackScope | undefined
  /** True for a program with an API token, false for a person in the dashboard. */
  readonly isToken?: boolean
  /** Ids of the stored credentials that authenticate the visitor. */
  readonly ids?: readonly string[] | undefined
  /** Calls `end` when the session expires or is revoked. @returns a function that cancels this */
  onEnd(end: () => void): () => void
}

/** The source of a gate's sessions. Both methods throw ShoalError `unavailable` while they cannot decide. */
export interface Sessions {
  /** Exchanges a link's token for a session; undefined for a token that is not valid. */
  open(token: string): Session | undefined
  /** Undefined for a key that is not valid. */
  find(key: string): Visitor | undefined
  /** The name of a token that has expired or was revoked, as far as it is known. */
  nameOfToken?(token: string): string | undefined
}
