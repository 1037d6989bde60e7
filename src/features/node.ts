import type { NodeFeature } from '../daemon/node-feature.ts'
import { ACCESS_NODE } from './access/node/feature.ts'
import { CLUSTER_BACKUPS_NODE } from './cluster-backups/node/feature.ts'
import { CLUSTER_IMAGES_NODE } from './cluster-images/node/feature.ts'
import { IMAGE_UPDATES_NODE } from './image-updates/node/feature.ts'
import { GIT_SYNC_NODE } from './git-sync/node/feature.ts'
import { INGRESS_NODE } from './ingress/node/feature.ts'
import { LOG_RETENTION_NODE } from './log-retention/node/feature.ts'
import { PORT_FORWARD_NODE } from './port-forward/node.ts'
import { PREVIEWS_NODE } from './previews/node.ts'
import { VOLUMES_NODE } from './volumes/node/volume-file-routes.ts'

/** The features that work on each node. */
export const NODE_FEATURES: readonly NodeFeature[] = [
  ACCESS_NODE,
  CLUSTER_BACKUPS_NODE,
  CLUSTER_IMAGES_NODE,
  GIT_SYNC_NODE,
  IMAGE_UPDATES_NODE,
  INGRESS_NODE,
  LOG_RETENTION_NODE,
  PORT_FORWARD_NODE,
  PREVIEWS_NODE,
  VOLUMES_NODE,
]
