import type { AccessState, ChangeAccessRequest } from '../../../api/generated/access.ts'
import { ACCESS_RPC } from '../../../api/generated/methods.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { ShoalError } from '../../../base/errors.ts'
import { streamOf } from '../../../base/rpc.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import type { FeatureParts } from '../../../daemon/feature.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import type { OidcIssuers } from '../node/issuers.ts'

export interface OidcDeps extends Pick<FeatureParts, 'clock' | 'random'> {
  readonly store: AccessStore
  /** Loads the libraries at the first call. */
  readonly issuers: () => Promise<OidcIssuers>
}

/** The managers' records of who has access. */
export interface AccessStore {
  get(signal: AbortSignal): Promise<AccessState>
  /** As this host's manager has them: people must be able to sign in while there is no leader. */
  getLocal(signal: AbortSignal): Promise<AccessState>
  change(request: Partial<ChangeAccessRequest>, signal: AbortSignal): Promise<AccessState>
  /** Where the cluster takes tokens; empty if this manager knows of no gate. */
  originOf(state: AccessState): string
}

export function createAccessStore(deps: Pick<FeatureParts, 'swarm' | 'dashboardOrigin'>): AccessStore {
  const message = `tokens and single sign-on need ${versionNeeded('tokens')} on all managers: upgrade them`
  const call = managerCaller(deps.swarm, () => new ShoalError('failed-precondition', 'managers-outdated', message))
  return {
    get: signal => call(ACCESS_RPC.get, {}, signal),
    getLocal: async signal => {
      for await (const state of deps.swarm.manager().stream(ACCESS_RPC.watch, streamOf({}), { signal })) return state
      throw new ShoalError('unavailable', 'dashboard-needs-manager', 'the manager of this host has stopped')
    },
    change: (request, signal) => call(ACCESS_RPC.change, { removedIds: [], ...request }, signal),
    originOf: ({ host }) => (host === '' ? (deps.dashboardOrigin() ?? '') : `https://${host}`),
  }
}

/** The address at which a public route was called. Only a gate has checked the header Host. */
export function gateOrigin(request: ApiRequest): string {
  if (request.caller?.via === 'dashboard') return new URL(`https://${request.header('host')}`).origin
  throw new ShoalError('not-found', 'page-not-found', "this is served only at the dashboard's HTTPS address")
}
