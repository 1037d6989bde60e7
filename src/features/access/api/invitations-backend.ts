import { make } from '../../../api/codec/codec.ts'
import { ACCESS_RPC, DASHBOARD_KEY_RPC } from '../../../api/generated/methods.ts'
import type { AccessToken } from '../../../api/generated/access.ts'
import type { DashboardKeyResponse } from '../../../api/generated/invitations.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import { createId } from '../../../base/ids.ts'
import type { Random } from '../../../base/random.ts'
import type { RpcClient } from '../../../base/rpc.ts'
import { signGrant } from '../../../dashboard/gate/grants.ts'
import type { InvitationsBackend } from './invitation-routes.ts'

export interface InvitationsParts {
  /** @throws ShoalError if this host is no manager */
  readonly manager: () => RpcClient
  readonly untilManagerAnswers: () => Promise<void>
  /** Of this daemon's dashboard; undefined if it serves none. */
  readonly origin: () => string | undefined
  readonly clock: Clock
  readonly random: Random
}

export function createInvitationsBackend(parts: InvitationsParts): InvitationsBackend {
  const keyOf = async (renew: boolean, signal: AbortSignal): Promise<DashboardKeyResponse> => {
    await parts.untilManagerAnswers()
    return parts.manager().unary(DASHBOARD_KEY_RPC.get, { renew }, { signal })
  }
  /** Older managers store no invitations, and theirs can only be revoked all at once. */
  const store = async (token: AccessToken, signal: AbortSignal): Promise<readonly string[]> => {
    try {
      await parts.manager().unary(ACCESS_RPC.change, { token, removedIds: [] }, { signal })
      return [token.id]
    } catch (error) {
      if (hasCode(error, 'no-such-method') || hasCode(error, 'managers-outdated')) return []
      throw error
    }
  }
  return {
    invite: async (guest, forMs, signal) => {
      const { key, host } = await keyOf(false, signal)
      const origin = host === undefined ? parts.origin() : `https://${host}`
      if (origin === undefined)
        throw new ShoalError(
          'failed-precondition',
          'dashboard-off',
          'this daemon serves no dashboard to a team: give it a name at the HTTP ingress with "shoal swarm update ' +
            '--dashboard HOST", or set "dashboard", "dashboard-cert" and "dashboard-key" in daemon.json and restart it',
        )
      const createdAtMs = parts.clock.nowMs()
      const untilMs = createdAtMs + forMs
      const record = { ...guest, id: createId(parts.random), createdAtMs, expiresAtMs: untilMs }
      const ids = await store(make('AccessToken', record), signal)
      return {
        Link: `${origin}/#${signGrant(key, 'link', { ...guest, untilMs, ids })}`,
        Until: new Date(untilMs).toISOString(),
      }
    },
    revokeAll: async signal => void (await keyOf(true, signal)),
  }
}
