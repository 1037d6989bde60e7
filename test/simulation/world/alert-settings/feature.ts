import type { WorldFeature } from '../feature.ts'

export const ALERT_SETTINGS: WorldFeature = { name: 'alert settings', share: 0.12 }
