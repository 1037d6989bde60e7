import type { Plant } from '../feature.ts'

export const UPDATE_PLANTS: readonly Plant[] = []
