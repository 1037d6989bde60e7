import { access } from './access/api/feature.ts'
import { alerts } from './alerts/api/feature.ts'
import type { DaemonFeature, FeatureApi, FeatureParts } from '../daemon/feature.ts'
import { follows } from './git-sync/api/feature.ts'
import { httpIngress } from './ingress/api/feature.ts'
import { imageUpdates } from './image-updates/api.ts'
import { logs } from './log-retention/api/feature.ts'
import { oneOffs } from './one-off-tasks/api.ts'
import { portForward } from './port-forward/api.ts'
import { previews } from './previews/api.ts'
import { pushedImages } from './cluster-images/api/feature.ts'
import { troubles } from '../daemon/troubles/feature.ts'
import { volumes } from './volumes/api/feature.ts'
import { warningOfDowngrade } from '../daemon/warn-of-downgrade.ts'

/** The features of a daemon. Their side in the manager is listed in src/features/manager.ts. */
const FEATURES: readonly DaemonFeature[] = [
  ...[access, alerts, follows, previews].map(warningOfDowngrade),
  httpIngress,
  imageUpdates,
  logs,
  oneOffs,
  portForward,
  pushedImages,
  troubles,
  volumes,
]

/** All features as one. */
export function createFeatures(parts: FeatureParts): Required<FeatureApi> {
  const all = FEATURES.map(feature => feature(parts))
  return {
    routes: all.flatMap(({ routes }) => routes),
    describeImage: async (name, signal, scope) => {
      for (const { describeImage } of all) {
        const found = await describeImage?.(name, signal, scope)
        if (found !== undefined) return found
      }
      return undefined
    },
  }
}
