import type { WorldFeature } from '../feature.ts'

export const ACCESS: WorldFeature = { name: 'access', share: 0.12 }
