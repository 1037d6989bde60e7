import type { FeatureApi, FeatureDeps } from '../../../daemon/feature.ts'
import { hostPathsRoute } from '../node/host-path-routes.ts'
import { volumeFileRoutes } from '../node/volume-file-routes.ts'
import { createBackupBackend, volumeBackupRoutes } from './backup-routes.ts'
import { createStickyVolumesBackend, stickyVolumeRoutes } from './sticky-volume-routes.ts'

/** API routes for sticky volumes, their files and their backups. */
export function volumesApi(deps: FeatureDeps): FeatureApi {
  const sticky = createStickyVolumesBackend(deps.swarm)
  return {
    routes: [
      ...stickyVolumeRoutes(sticky),
      ...volumeFileRoutes(deps, sticky),
      hostPathsRoute(deps),
      ...volumeBackupRoutes(createBackupBackend(deps.swarm)),
    ],
  }
}
