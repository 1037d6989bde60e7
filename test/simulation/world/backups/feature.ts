import type { WorldFeature } from '../feature.ts'

export const BACKUPS: WorldFeature = { name: 'backups', share: 0.12 }
