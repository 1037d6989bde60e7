import { ACCESS } from './access/feature.ts'
import { ALERT_SETTINGS } from './alert-settings/feature.ts'
import { BACKUPS } from './backups/feature.ts'
import { CERTIFICATES } from './certificates/feature.ts'
import { CLUSTER_BACKUPS } from './cluster-backups/feature.ts'
import { CLUSTER_VOLUMES } from './cluster-volumes/feature.ts'
import { COMPOSE } from './compose/feature.ts'
import { DISASTERS } from './disasters/feature.ts'
import { FAULTS } from './faults/feature.ts'
import type { WorldFeature } from './feature.ts'
import { FOLLOW } from './follow/feature.ts'
import { GROUPS } from './groups/feature.ts'
import { IMAGE_UPDATES } from './image-updates/feature.ts'
import { MISTAKEN } from './mistakes/feature.ts'
import { NETWORKS, ROUTES } from './networks/feature.ts'
import { NETWORK_KINDS } from './networks/kinds.ts'
import { NODE_LOSS } from './node-loss/feature.ts'
import { NODES } from './nodes/feature.ts'
import { OBSERVING } from './observing/feature.ts'
import { ONE_OFFS } from './one-offs/feature.ts'
import { PLACEMENT, UNEQUAL_NODES } from './placement/feature.ts'
import { DEPLOYERS } from './previews/deployers.ts'
import { PREVIEWS } from './previews/feature.ts'
import { PUSHED_IMAGES } from './pushed-images/feature.ts'
import { RECOVERY } from './recovery/feature.ts'
import { RELEASES } from './releases/feature.ts'
import { RESTARTS } from './restarts/feature.ts'
import { AUTOSCALING, JOBS, START_ORDER } from './schedules/feature.ts'
import { SECRET_PLUGINS, SECRETS } from './secrets/feature.ts'
import { STACKS } from './stacks/feature.ts'
import { STARTS } from './starts/feature.ts'
import { ALERTS, STATUS } from './status/feature.ts'
import { TRUST } from './trust/feature.ts'
import { BAD_VERSIONS, UPDATES } from './updates/feature.ts'
import { VOLUMES } from './volumes/feature.ts'

/** The features of the simulated world, in the order in which they add to a service. Each story begins with STACKS. */
export const WORLD_FEATURES: readonly WorldFeature[] = [
  STACKS,
  UPDATES,
  BAD_VERSIONS,
  NETWORKS,
  NETWORK_KINDS,
  ROUTES,
  CERTIFICATES,
  SECRETS,
  SECRET_PLUGINS,
  PLACEMENT,
  UNEQUAL_NODES,
  JOBS,
  START_ORDER,
  AUTOSCALING,
  VOLUMES,
  BACKUPS,
  CLUSTER_VOLUMES,
  IMAGE_UPDATES,
  FOLLOW,
  COMPOSE,
  RELEASES,
  STARTS,
  GROUPS,
  CLUSTER_BACKUPS,
  DISASTERS,
  DEPLOYERS,
  PREVIEWS,
  PUSHED_IMAGES,
  ONE_OFFS,
  OBSERVING,
  ACCESS,
  MISTAKEN,
  NODES,
  TRUST,
  RECOVERY,
  FAULTS,
  RESTARTS,
  STATUS,
  ALERTS,
  ALERT_SETTINGS,
  NODE_LOSS,
]
