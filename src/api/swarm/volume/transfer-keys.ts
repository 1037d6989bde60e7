import type { Volume } from '../../generated/objects.ts'

/** The volume without the keys of its transfers, which only source and target may know. */
export function withoutKeys(volume: Volume): Volume {
  const { move, copying } = volume
  return {
    ...volume,
    ...(move !== undefined && { move: { ...move, key: '' } }),
    ...(copying !== undefined && { copying: { ...copying, key: '' } }),
  }
}
