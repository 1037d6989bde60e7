/** Who may do what, in the dashboard and on the API's TCP listener. */
export const ROLES = ['viewer', 'operator', 'admin'] as const
export type Role = (typeof ROLES)[number]
/** `deployer` is outside the ranking of ROLES: it may change some stacks, and sees no others. */
export type ApiRole = Role | 'deployer'

/** Routes below this path need no session at a gate. Each checks its caller itself. */
export const PUBLIC_PATH = '/shoal/public/'

/** `POST` signs in at a gate, and `DELETE` signs out. */
export const SESSION_PATH = '/shoal/session'

/** Body of the gate's `POST /shoal/session`: the part of the dashboard's login link after `#`. */
export interface SessionRequest {
  readonly Token: string
}

/** Answer of the gate's `POST /shoal/session`. */
export interface Session {
  /** Sent as `Authorization: Bearer KEY`; on WebSockets after KEY_PROTOCOL_PREFIX as a second subprotocol. */
  readonly Key: string
  readonly Name: string
  readonly Role: Role
}

/** The subprotocol that the gate answers with. */
export const SOCKET_PROTOCOL = 'shoal'
export const KEY_PROTOCOL_PREFIX = 'shoal.key.'

/** Request header with the value `dashboard`, from the gate of `shoal dashboard`: sets `Via` in the audit log. */
export const VIA_HEADER = 'shoal-via'

/** The `Client` of a stack's revision that a person has made in the dashboard. */
export function dashboardClient(person: string): string {
  return `dashboard (${person})`
}

/** The person in a dashboardClient(); undefined for other clients. */
export function dashboardPersonOf(client: string): string | undefined {
  return /^dashboard \((.*)\)$/.exec(client)?.[1]
}

/** Row of `GET /shoal/audit?limit=N`, newest first: a request that changed the cluster, or was refused. */
export interface AuditEntry {
  readonly Time: string
  /** Name of the session or the certificate; for the Unix socket, what is known of the caller. */
  readonly Who: string
  readonly Role: ApiRole
  /**
   * How the request arrived: `dashboard` (by invitation), `tcp` or `socket`. Requests through the command `shoal
   * dashboard` get a suffix, as in `socket+dashboard`.
   */
  readonly Via: string
  /** Such as `service scale`, `stack deploy`, `task terminal`. */
  readonly Action: string
  /** The object as the request named it: an id or a name. */
  readonly Object: string
  /** HTTP status of the answer. */
  readonly Status: number
  /** Host name of the daemon that got the request. */
  readonly Node?: string
}

export const AUDIT_KINDS = ['admin', 'operator', 'other'] as const
export type AuditKind = (typeof AUDIT_KINDS)[number]

/** The retention class of an audit entry. New entries evict only entries of the same kind. */
export function auditKindOf({ Role, Status }: Pick<AuditEntry, 'Role' | 'Status'>): AuditKind {
  if (Role === 'viewer' || Status === 401 || Status === 403) return 'other'
  return Role === 'deployer' ? 'operator' : Role
}

/** Body of `POST /shoal/dashboard/invitations`. `DELETE` of that path revokes all. */
export interface InvitationRequest {
  readonly Name: string
  readonly Role: Role
  /** How long the invitation is valid. */
  readonly Seconds: number
}

export interface Invitation {
  readonly Link: string
  readonly Until: string
}

declare module '../engine/answers.ts' {
  interface Answers {
    'POST /shoal/session': Session
    'DELETE /shoal/session': void
    'POST /shoal/dashboard/invitations': Invitation
    'DELETE /shoal/dashboard/invitations': void
  }
}
