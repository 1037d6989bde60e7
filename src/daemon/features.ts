import { access } from '../features/access/api/feature.ts'
import { alerts } from '../features/alerts/api/feature.ts'
import type { DaemonFeature, FeatureApi, FeatureParts } from './feature.ts'
import { follows } from '../features/git-sync/api/feature.ts'
import { httpIngress } from '../features/ingress/api/feature.ts'
import { imageUpdates } from '../features/image-updates/api.ts'
import { logs } from '../features/log-retention/api/feature.ts'
import { oneOffs } from '../features/one-off-tasks/api.ts'
import { portForward } from '../features/port-forward/api.ts'
import { previews } from '../features/previews/api.ts'
import { pushedImages } from '../features/cluster-images/api/feature.ts'
import { troubles } from './troubles/feature.ts'
import { volumes } from '../features/volumes/api/feature.ts'
import { warningOfDowngrade } from './warn-of-downgrade.ts'

/** The features of a daemon. Their side in the manager is listed in manager/features.ts. */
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
