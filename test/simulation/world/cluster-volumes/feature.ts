import type { WorldFeature } from '../feature.ts'

export const CLUSTER_VOLUMES: WorldFeature = { name: 'cluster volumes', share: 0.12 }
