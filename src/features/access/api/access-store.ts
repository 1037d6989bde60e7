import type { AccessState, ChangeAccessRequest } from '../../../api/generated/access.ts'
import { ACCESS_RPC } from '../../../api/generated/methods.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { ShoalError } from '../../../base/errors.ts'
import { streamOf } from '../../../base/rpc.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import type { FeatureDeps } from '../../../daemon/feature.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import type { OidcIssuers } from '../node/issuers.ts'

export interface OidcDeps extends Pick<FeatureDeps, 'clock' | 'random'> {
  readonly store: AccessStoreClient
  /** Returns the OIDC client. Its libraries are loaded on the first call. */
  readonly issuers: () => Promise<OidcIssuers>
}

/** Client for the tokens, trusts and SSO settings that the managers store. */
export interface AccessStoreClient {
  get(signal: AbortSignal): Promise<AccessState>
  /** Reads the local manager's copy, so that people can sign in while there is no leader. */
  getLocal(signal: AbortSignal): Promise<AccessState>
  change(request: Partial<ChangeAccessRequest>, signal: AbortSignal): Promise<AccessState>
  /** The HTTPS origin at which the cluster accepts tokens; empty if this manager knows of none. */
  originOf(state: AccessState): string
}

export function createAccessStoreClient(deps: Pick<FeatureDeps, 'swarm' | 'dashboardOrigin'>): AccessStoreClient {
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

/**
 * The origin at which a public route was called. Throws unless the request came through the dashboard's HTTPS server,
 * since only that server validates the Host header.
 */
export function requireDashboardOrigin(request: ApiRequest): string {
  if (request.caller?.via === 'dashboard') return new URL(`https://${request.header('host')}`).origin
  throw new ShoalError('not-found', 'page-not-found', "this is served only at the dashboard's HTTPS address")
}
