import { alertsApi } from './alerts/api.ts'
import { accessApi } from './access/api/feature.ts'
import type { DaemonFeature } from '../daemon/feature.ts'
import { clusterBackupsApi } from './cluster-backups/api.ts'
import { diagnosisApi } from './diagnosis/api/feature.ts'
import { imageUpdatesApi } from './image-updates/api.ts'
import { ingressApi } from './ingress/api/feature.ts'
import { previewsApi } from './previews/api.ts'
import { followApi } from './follow/api/feature.ts'
import { keptLogsApi } from './kept-logs/api/feature.ts'
import { nodeLossApi } from './node-loss/api/feature.ts'
import { oneOffTasksApi } from './one-off-tasks/api.ts'
import { portForwardApi } from './port-forward/api.ts'
import { pushedImagesApi } from './pushed-images/api/feature.ts'
import { portChecks } from '../daemon/troubles/port-check.ts'
import { troubles } from '../daemon/troubles/feature.ts'
import { removedServicesApi } from './removed-services/api.ts'
import { volumesApi } from './volumes/api/feature.ts'
import { withDowngradeWarning } from '../daemon/warn-of-downgrade.ts'

/** The features that add routes to the Engine API. */
export const API_FEATURES: readonly DaemonFeature[] = [
  withDowngradeWarning(accessApi),
  withDowngradeWarning(alertsApi),
  withDowngradeWarning(followApi),
  withDowngradeWarning(previewsApi),
  withDowngradeWarning(clusterBackupsApi),
  diagnosisApi,
  ingressApi,
  imageUpdatesApi,
  keptLogsApi,
  nodeLossApi,
  oneOffTasksApi,
  portForwardApi,
  removedServicesApi,
  pushedImagesApi,
  portChecks,
  troubles,
  volumesApi,
]
