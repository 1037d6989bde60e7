import type { ApiRole, Session } from '../../api/dashboard/access.ts'
import type { StackScope } from '../../api/swarm/stack-scope.ts'

/** The holder of a session key or an API token. */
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

/** The source of a gate's sessions. open() and find() throw ShoalError `unavailable` while they cannot decide. */
export interface Sessions {
  /** Exchanges the token of a sign-in link for a session; undefined if it is not valid. */
  open(token: string): Session | undefined
  /** Looks up a session key or an API token; undefined if it is not valid. */
  find(key: string): Visitor | undefined
  /** The name of an API token, even an expired or revoked one, if it is known. */
  nameOfToken?(token: string): string | undefined
}
