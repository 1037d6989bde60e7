import type { WorldFeature } from '../feature.ts'

export const OBSERVING: WorldFeature = { name: 'observing', share: 0.12 }
