import { DASHBOARD_KEY_RPC } from '../../api/codec/methods.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import type { RpcClient } from '../../base/rpc.ts'
import { signInvitation } from '../../dashboard/gate/invited-sessions.ts'
import type { InvitationsBackend } from '../../http/routes/invitations.ts'

export interface InvitationsParts {
  /** @throws ShoalError if this host is no manager */
  readonly manager: () => RpcClient
  readonly untilManagerAnswers: () => Promise<void>
  /** Of this daemon's dashboard; undefined if it serves none. */
  readonly origin: () => string | undefined
  readonly clock: Clock
}

export function createInvitationsBackend(parts: InvitationsParts): InvitationsBackend {
  const keyOf = async (renew: boolean, signal: AbortSignal): Promise<Uint8Array> => {
    await parts.untilManagerAnswers()
    return (await parts.manager().unary(DASHBOARD_KEY_RPC.get, { renew }, { signal })).key
  }
  return {
    invite: async (guest, forMs, signal) => {
      const origin = parts.origin()
      if (origin === undefined)
        throw new ShoalError(
          'failed-precondition',
          'dashboard-off',
          'this daemon serves no dashboard to a team: set "dashboard", "dashboard-cert" and "dashboard-key" in its ' +
            'daemon.json and restart it, or invite at a manager that has them',
        )
      const key = await keyOf(false, signal)
      const untilMs = parts.clock.nowMs() + forMs
      return {
        Link: `${origin}/#${signInvitation(key, { ...guest, untilMs })}`,
        Until: new Date(untilMs).toISOString(),
      }
    },
    revokeAll: async signal => void (await keyOf(true, signal)),
  }
}
