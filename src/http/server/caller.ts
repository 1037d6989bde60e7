import type { ApiRole } from '../../api/dashboard/access.ts'
import type { StackScope } from '../../api/swarm/stack-scope.ts'
import type { Cancellation } from '../../base/async/abort.ts'
import type { Query } from './query.ts'
import type { Reply } from './reply.ts'

/** The sender of a request. The listener determines it from the connection or the session. */
export interface Caller {
  /** Undefined: it may call only the public routes. */
  readonly role: ApiRole | undefined
  /** The stacks that the caller may change, if it is a deployer. */
  readonly stacks?: StackScope | undefined
  /** Ids of the stored credentials that it has signed in with. */
  readonly ids?: readonly string[] | undefined
  /** How the request arrived: `socket`, `tcp` or `dashboard`, or a combination such as `socket+dashboard`. */
  readonly via: string
  /** The caller's name, for the audit log, stack history and quotas. Call it only while the connection is open. */
  name(): string
}

/** The stacks that a deployer is confined to; undefined for other callers. */
export function scopeOf({ caller }: { readonly caller?: Caller | undefined }): StackScope | undefined {
  return caller?.role === 'deployer' ? (caller.stacks ?? []) : undefined
}

/** A request that has been matched to a route. */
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

/** Authorizes a call. If it is allowed, returns the reply from `handle`, optionally passing it a rewritten query. */
export type AccessCheck = (call: Call, handle: (query?: Query) => Promise<Reply> | Reply) => Promise<Reply> | Reply
