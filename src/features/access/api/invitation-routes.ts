import { make } from '../../../api/codec/codec.ts'
import { ROLES, type Invitation, type InvitationRequest, type Role } from '../../../api/dashboard/access.ts'
import type { AccessToken } from '../../../api/generated/access.ts'
import type { DashboardKeyResponse } from '../../../api/generated/invitations.ts'
import { ACCESS_RPC, DASHBOARD_KEY_RPC } from '../../../api/generated/methods.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import { createId } from '../../../base/ids.ts'
import type { Random } from '../../../base/random.ts'
import type { RpcClient } from '../../../base/rpc.ts'
import { signGrant } from '../../../dashboard/gate/grants.ts'
import { admin, ruledRoute, type RuledRoute } from '../../../http/access/route-rules.ts'
import { INVITATION } from '../../../http/json/swarm-shapes.ts'
import { empty, json } from '../../../http/server/reply.ts'

const GUEST_NAME_PATTERN = /^[\p{L}\p{N}][\p{L}\p{N}_.@+-]{0,63}$/u
const INVITATION_SECONDS_MAX = 366 * 86_400
interface InvitationsDeps {
  /** Returns the client of the local manager. @throws ShoalError if this host is not a manager */
  readonly manager: () => RpcClient
  readonly untilManagerAnswers: () => Promise<void>
  /** The origin of this daemon's dashboard; undefined if it serves none. */
  readonly origin: () => string | undefined
  readonly clock: Clock
  readonly random: Random
}

export interface InvitationsBackend {
  invite(
    guest: { readonly name: string; readonly role: Role },
    forMs: number,
    signal: AbortSignal,
    creatorIds?: readonly string[],
  ): Promise<Invitation>
  /** Revokes all invitations and their sessions, on all managers. */
  revokeAll(signal: AbortSignal): Promise<void>
}

export function invitationRoutes(backend: InvitationsBackend): readonly RuledRoute[] {
  return [
    ruledRoute('POST', '/shoal/dashboard/invitations', admin('dashboard invite'), async request => {
      const { Name = '', Role, Seconds = 0 } = await request.json<Partial<InvitationRequest>>(INVITATION)
      const role = ROLES.find(each => each === Role)
      if (!GUEST_NAME_PATTERN.test(Name))
        throw invalidInvitationError('the name must be 1 to 64 letters, digits or _.@+-, such as ada or ops')
      if (role === undefined) throw invalidInvitationError(`the role must be one of ${ROLES.join(', ')}`)
      if (Seconds < 1 || Seconds > INVITATION_SECONDS_MAX)
        throw invalidInvitationError('it must last between one second and 366 days')
      return json(await backend.invite({ name: Name, role }, Seconds * 1000, request.signal, request.caller?.ids), 201)
    }),
    ruledRoute('DELETE', '/shoal/dashboard/invitations', admin('dashboard revoke-all'), async ({ signal }) => {
      await backend.revokeAll(signal)
      return empty(204)
    }),
  ]
}

function invalidInvitationError(rule: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-invitation', `invalid invitation: ${rule}`)
}

export function createInvitationsBackend(deps: InvitationsDeps): InvitationsBackend {
  const keyOf = async (renew: boolean, signal: AbortSignal): Promise<DashboardKeyResponse> => {
    await deps.untilManagerAnswers()
    return deps.manager().unary(DASHBOARD_KEY_RPC.get, { renew }, { signal })
  }
  /**
   * Stores an invitation and returns its id. Older managers cannot store invitations; then no id is returned, and the
   * invitation can only be revoked together with all others.
   */
  const store = async (token: AccessToken, signal: AbortSignal): Promise<readonly string[]> => {
    try {
      await deps.manager().unary(ACCESS_RPC.change, { token, removedIds: [] }, { signal })
      return [token.id]
    } catch (error) {
      if (hasCode(error, 'no-such-method') || hasCode(error, 'managers-outdated')) return []
      throw error
    }
  }
  return {
    invite: async (guest, forMs, signal, creatorIds) => {
      const { key, host } = await keyOf(false, signal)
      const origin = host === undefined ? deps.origin() : `https://${host}`
      if (origin === undefined)
        throw new ShoalError(
          'failed-precondition',
          'dashboard-off',
          'this daemon serves no dashboard to a team: give it a name at the HTTP ingress with "shoal swarm update ' +
            '--dashboard HOST", or set "dashboard", "dashboard-cert" and "dashboard-key" in daemon.json and restart it',
        )
      const createdAtMs = deps.clock.nowMs()
      const untilMs = createdAtMs + forMs
      const record = { ...guest, id: createId(deps.random), createdAtMs, expiresAtMs: untilMs, creatorIds }
      const ids = await store(make('AccessToken', record), signal)
      return {
        Link: `${origin}/#${signGrant(key, 'link', { ...guest, untilMs, ids })}`,
        Until: new Date(untilMs).toISOString(),
      }
    },
    revokeAll: async signal => void (await keyOf(true, signal)),
  }
}
