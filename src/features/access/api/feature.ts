import { ROOT_BUNDLES, systemRoots } from '../../../../agent/engine/registry/system-roots.ts'
import { proxiesOf } from '../../../daemon/config/proxies.ts'
import type { FeatureApi, FeatureParts } from '../../../daemon/feature.ts'
import { createAccessStore } from '../node/access-store.ts'
import type { Issuers } from '../node/issuers.ts'
import { invitationRoutes } from './invitation-routes.ts'
import { createInvitationsBackend } from './invitations-backend.ts'
import { signOnRoutes } from './sign-on-routes.ts'
import { tokenRoutes } from './token-routes.ts'
import { trustRoutes } from './trust-routes.ts'

/** Tokens, the exchange of CI jobs' OIDC tokens, and single sign-on. The gates admit their holders. */
export function access(
  parts: Pick<FeatureParts, 'swarm' | 'dashboardOrigin' | 'live' | 'clock' | 'random'>,
): FeatureApi {
  const { swarm, live, clock, random } = parts
  const network = {
    proxies: async () => proxiesOf(live.current, process.env),
    roots: () => systemRoots([process.env['SSL_CERT_FILE'] ?? '', ...ROOT_BUNDLES]),
  }
  let loaded: Promise<Issuers> | undefined
  const issuers = () => (loaded ??= import('../node/issuers.ts').then(({ Issuers }) => new Issuers(network, clock)))
  const oidc = { store: createAccessStore(parts), issuers, clock, random }
  const invitations = createInvitationsBackend({
    manager: () => swarm.manager(),
    untilManagerAnswers: () => swarm.untilManagerAnswers(),
    origin: parts.dashboardOrigin,
    random,
    clock,
  })
  return {
    routes: [
      ...tokenRoutes(oidc.store, parts),
      ...trustRoutes(oidc),
      ...signOnRoutes(oidc),
      ...invitationRoutes(invitations),
    ],
  }
}
