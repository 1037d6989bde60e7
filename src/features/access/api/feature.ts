import { systemRoots } from '../../../system/system-roots.ts'
import { proxiesOf } from '../../../daemon/config/proxies.ts'
import type { FeatureApi, FeatureDeps } from '../../../daemon/feature.ts'
import type { OidcIssuers } from '../node/issuers.ts'
import { createAccessStoreClient } from './access-store.ts'
import { createInvitationsBackend, invitationRoutes } from './invitation-routes.ts'
import { signOnRoutes } from './sign-on-routes.ts'
import { tokenRoutes } from './token-routes.ts'
import { trustRoutes } from './trust-routes.ts'

/**
 * API routes for tokens, invitations, OIDC token exchange and single sign-on. The credentials that they issue are
 * checked in src/dashboard/gate.
 */
export function accessApi(
  deps: Pick<FeatureDeps, 'swarm' | 'dashboardOrigin' | 'live' | 'clock' | 'random'>,
): FeatureApi {
  const { swarm, live, clock, random } = deps
  const network = {
    proxies: async () => proxiesOf(live.current, process.env),
    roots: systemRoots,
  }
  let loaded: Promise<OidcIssuers> | undefined
  const issuers = () =>
    (loaded ??= import('../node/issuers.ts').then(({ OidcIssuers }) => new OidcIssuers(network, clock)))
  const oidc = { store: createAccessStoreClient(deps), issuers, clock, random }
  const invitations = createInvitationsBackend({
    manager: () => swarm.manager(),
    untilManagerAnswers: () => swarm.untilManagerAnswers(),
    origin: deps.dashboardOrigin,
    random,
    clock,
  })
  return {
    routes: [
      ...tokenRoutes(oidc.store, deps),
      ...trustRoutes(oidc),
      ...signOnRoutes(oidc),
      ...invitationRoutes(invitations),
    ],
  }
}
