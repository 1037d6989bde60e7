import type { WorldFeature } from '../feature.ts'

export const RECOVERY: WorldFeature = { name: 'recovery', share: 0.12 }
