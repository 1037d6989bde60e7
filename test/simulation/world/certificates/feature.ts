import type { WorldFeature } from '../feature.ts'

export const CERTIFICATES: WorldFeature = { name: 'certificates', share: 0.12 }
