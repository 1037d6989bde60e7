import type { NodeAvailability } from '../../generated/specs.ts'

/** Label of the node that `shoal machine patch` works on: "AVAILABILITY,TIME". */
export const PATCH_LABEL = 'shoal.patch'
/** A patch that takes longer was interrupted. */
export const PATCH_MS = 3_600_000

export interface PatchMark {
  /** What the node had before, and gets back. */
  readonly availability: NodeAvailability
  readonly sinceMs: number
}

export function patchLabel({ availability, sinceMs }: PatchMark): string {
  return `${availability},${new Date(sinceMs).toISOString()}`
}

export function readPatchMark(labels: Readonly<Record<string, string>> | null | undefined): PatchMark | undefined {
  const [word, time = ''] = labels?.[PATCH_LABEL]?.split(',') ?? []
  const availability = (['active', 'pause', 'drain'] as const).find(each => each === word)
  const sinceMs = Date.parse(time)
  return availability === undefined || Number.isNaN(sinceMs) ? undefined : { availability, sinceMs }
}
