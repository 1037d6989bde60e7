import type { FeatureApi, FeatureParts } from '../feature.ts'
import { createBackupBackend } from './backup-backend.ts'
import { volumeBackupRoutes } from './backup-routes.ts'
import { stickyVolumeRoutes } from './sticky-volume-routes.ts'
import { createStickyVolumesBackend } from './sticky-volumes-backend.ts'

/** Sticky volumes and their backups. */
export function volumes({ swarm }: FeatureParts): FeatureApi {
  return {
    routes: [
      ...stickyVolumeRoutes(createStickyVolumesBackend(swarm)),
      ...volumeBackupRoutes(createBackupBackend(swarm)),
    ],
  }
}
