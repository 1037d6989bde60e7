import { ACCESS_RPC } from '../../../api/generated/methods.ts'
import type { AccessState, ChangeAccessRequest } from '../../../api/generated/access.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { ShoalError } from '../../../base/errors.ts'
import { streamOf } from '../../../base/rpc.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import type { FeatureParts } from '../../../daemon/feature.ts'

/** The managers' records of who has access. */
export interface AccessStore {
  get(signal: AbortSignal): Promise<AccessState>
  /** As this host's manager has them: people must be able to sign in while there is no leader. */
  own(signal: AbortSignal): Promise<AccessState>
  change(request: Partial<ChangeAccessRequest>, signal: AbortSignal): Promise<AccessState>
  /** Where the cluster takes tokens; empty if this manager knows of no gate. */
  originOf(state: AccessState): string
}

export function createAccessStore(parts: Pick<FeatureParts, 'swarm' | 'dashboardOrigin'>): AccessStore {
  const message = `tokens and single sign-on need ${versionNeeded('tokens')} on all managers: upgrade them`
  const call = managerCaller(parts.swarm, () => new ShoalError('failed-precondition', 'managers-outdated', message))
  return {
    get: signal => call(ACCESS_RPC.get, {}, signal),
    own: async signal => {
      for await (const state of parts.swarm.manager().stream(ACCESS_RPC.watch, streamOf({}), { signal })) return state
      throw new ShoalError('unavailable', 'dashboard-needs-manager', 'the manager of this host has stopped')
    },
    change: (request, signal) => call(ACCESS_RPC.change, { removedIds: [], ...request }, signal),
    originOf: ({ host }) => (host === '' ? (parts.dashboardOrigin() ?? '') : `https://${host}`),
  }
}
