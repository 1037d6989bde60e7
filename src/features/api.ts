import { access } from './access/api/feature.ts'
import { alertsApi } from './alerts/api.ts'
import type { DaemonFeature } from '../daemon/feature.ts'
import { follows } from './git-sync/api/feature.ts'
import { imageUpdatesApi } from './image-updates/api.ts'
import { ingressApi } from './ingress/api/feature.ts'
import { logs } from './log-retention/api/feature.ts'
import { oneOffs } from './one-off-tasks/api.ts'
import { portForward } from './port-forward/api.ts'
import { previewsApi } from './previews/api.ts'
import { pushedImages } from './cluster-images/api/feature.ts'
import { troubles } from '../daemon/troubles/feature.ts'
import { volumesApi } from './volumes/api/feature.ts'
import { warningOfDowngrade } from '../daemon/warn-of-downgrade.ts'

/** The features that add routes to the Engine API. */
export const API_FEATURES: readonly DaemonFeature[] = [
  warningOfDowngrade(access),
  warningOfDowngrade(alertsApi),
  warningOfDowngrade(follows),
  warningOfDowngrade(previewsApi),
  ingressApi,
  imageUpdatesApi,
  logs,
  oneOffs,
  portForward,
  pushedImages,
  troubles,
  volumesApi,
]
