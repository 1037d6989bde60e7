import { ROLES, type Invitation, type InvitationRequest, type Role } from '../../../api/dashboard/access.ts'
import { ShoalError } from '../../../base/errors.ts'
import { admin, ruledRoute, type RuledRoute } from '../../../http/access/route-rules.ts'
import { INVITATION } from '../../../http/json/swarm-shapes.ts'
import { empty, json } from '../../../http/server/reply.ts'

const NAME = /^[\p{L}\p{N}][\p{L}\p{N}_.@+-]{0,63}$/u
const SECONDS_MAX = 366 * 86_400

export interface InvitationsBackend {
  invite(guest: { readonly name: string; readonly role: Role }, forMs: number, signal: AbortSignal): Promise<Invitation>
  /** Ends all invitations and their sessions, at all managers. */
  revokeAll(signal: AbortSignal): Promise<void>
}

export function invitationRoutes(backend: InvitationsBackend): readonly RuledRoute[] {
  return [
    ruledRoute('POST', '/shoal/dashboard/invitations', admin('dashboard invite'), async request => {
      const { Name = '', Role, Seconds = 0 } = await request.json<Partial<InvitationRequest>>(INVITATION)
      const role = ROLES.find(each => each === Role)
      if (!NAME.test(Name)) throw invalid('the name must be 1 to 64 letters, digits or _.@+-, such as ada or ops')
      if (role === undefined) throw invalid(`the role must be one of ${ROLES.join(', ')}`)
      if (Seconds < 1 || Seconds > SECONDS_MAX) throw invalid('it must last between one second and 366 days')
      return json(await backend.invite({ name: Name, role }, Seconds * 1000, request.signal), 201)
    }),
    ruledRoute('DELETE', '/shoal/dashboard/invitations', admin('dashboard revoke-all'), async ({ signal }) => {
      await backend.revokeAll(signal)
      return empty(204)
    }),
  ]
}

function invalid(rule: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-invitation', `invalid invitation: ${rule}`)
}
