import type { WorldFeature } from '../feature.ts'

export const TRUST: WorldFeature = { name: 'trust', share: 0.12 }
