import { versionNeeded } from '../../../api/swarm/capability.ts'
import { ShoalError } from '../../../base/errors.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import type { FeatureApi, FeatureParts } from '../../../daemon/feature.ts'
import { createAlertsBackend } from './alerts-backend.ts'
import { alertRoutes } from './routes.ts'

/** Channels, open alerts and mutes. The messages are sent by the manager's process. */
export function alerts({ swarm }: FeatureParts): FeatureApi {
  const outdated = (): Error =>
    new ShoalError(
      'failed-precondition',
      'managers-outdated',
      `alerts need ${versionNeeded('resources')} on all managers`,
    )
  return { routes: alertRoutes(createAlertsBackend(managerCaller(swarm, outdated))) }
}
