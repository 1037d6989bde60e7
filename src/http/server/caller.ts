import type { ApiRole } from '../../api/dashboard/access.ts'
import type { StackScope } from '../../api/swarm/stack-scope.ts'
import type { Cancellation } from '../../base/async/abort.ts'
import type { Query } from './query.ts'
import type { Reply } from './reply.ts'

/** The sender of a request. The listener determines it from the connection or the session. */
export interface Caller {
  /** Undefined: it may call only the public routes. */
  readonly role: ApiRole | undefined
  /** Of a deployer. */
  readonly stacks?: StackScope | undefined
  /** Ids of the stored credentials that it has signed in with. */
  readonly ids?: readonly string[] | undefined
  /** `socket`, `tcp` or `dashboard`. */
  readonly via: string
  /** Called only for the audit log, a stack's history and shares of limits, while the connection is open. */
  name(): string
}

/** The stacks that a deployer is confined to; undefined for other callers. */
export function scopeOf({ caller }: { readonly caller?: Caller | undefined }): StackScope | undefined {
  return caller?.role === 'deployer' ? (caller.stacks ?? []) : undefined
}

/** A request whose route is found. */
export interface Call {
  readonly caller: Caller
  /** Method and path of the route as it was declared: `POST /services/{id}/update`. */
  readonly route: string
  readonly params: Readonly<Record<string, string>>
  readonly query: Query
  readonly signal: Cancellation
  /** The field `Name` or else `Stack` of a JSON body, after the handler has read it. */
  nameInBody(): string | undefined
}

/** Decides about a call, and gets its reply from `handle` if it is allowed, which may get another query. */
export type AccessCheck = (call: Call, handle: (query?: Query) => Promise<Reply> | Reply) => Promise<Reply> | Reply
