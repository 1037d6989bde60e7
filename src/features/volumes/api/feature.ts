import type { FeatureApi, FeatureParts } from '../../../daemon/feature.ts'
import { createBackupBackend } from './backup-backend.ts'
import { volumeBackupRoutes } from './backup-routes.ts'
import { stickyVolumeRoutes } from './sticky-volume-routes.ts'
import { createStickyVolumesBackend } from './sticky-volumes-backend.ts'
import { volumeFileRoutes } from '../node/volume-file-routes.ts'

/** Sticky volumes, their files and their backups. */
export function volumes(parts: FeatureParts): FeatureApi {
  const sticky = createStickyVolumesBackend(parts.swarm)
  return {
    routes: [
      ...stickyVolumeRoutes(sticky),
      ...volumeFileRoutes(parts, sticky),
      ...volumeBackupRoutes(createBackupBackend(parts.swarm)),
    ],
  }
}
