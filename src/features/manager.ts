import { ShoalError } from '../base/errors.ts'
import { ACCESS } from './access/manager/feature.ts'
import { ALERTS } from './alerts/manager/feature.ts'
import { DASHBOARD_RELAY } from './ingress/manager/dashboard-relay.ts'
import type { ManagerFeature } from '../../manager/feature/feature.ts'
import { FOLLOW } from './git-sync/manager/feature.ts'
import { HTTP_INGRESS } from './ingress/manager/feature.ts'
import { IMAGE_UPDATES } from './image-updates/manager/feature.ts'
import { ONE_OFFS } from './one-off-tasks/manager/feature.ts'
import { PREVIEWS } from './previews/manager/feature.ts'
import { PUSHED_IMAGES } from './cluster-images/manager/feature.ts'
import { SHARED_LAYERS } from './layer-sharing/manager/feature.ts'
import { UPDATES } from '../../manager/updates/feature.ts'
import { VOLUMES } from './volumes/manager/feature.ts'

/** The features of a manager. Their side in the daemon is listed in src/features/api.ts. */
export const FEATURES: readonly ManagerFeature[] = [
  ACCESS,
  ALERTS,
  DASHBOARD_RELAY,
  FOLLOW,
  HTTP_INGRESS,
  IMAGE_UPDATES,
  ONE_OFFS,
  PREVIEWS,
  PUSHED_IMAGES,
  SHARED_LAYERS,
  UPDATES,
  VOLUMES,
]

/** @throws ShoalError `unexpected-value` (internal) if two kinds have one type, and so would misread objects */
export function checkKinds(features: readonly ManagerFeature[]): void {
  const types = features.flatMap(({ kinds = [] }) => kinds.map(({ type }) => type))
  const twice = types.find((type, at) => types.indexOf(type) !== at)
  if (twice !== undefined)
    throw new ShoalError('internal', 'unexpected-value', `two stored kinds have the type ${twice}`)
}
