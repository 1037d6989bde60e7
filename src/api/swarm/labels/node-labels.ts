import type { NodeAvailability } from '../../generated/specs.ts'

/** Node labels that name a failure domain, in order of precedence. */
const ZONE_LABELS = ['zone', 'topology.kubernetes.io/zone', 'datacenter', 'region', 'rack']

/** Marks the node on which `shoal machine patch` is installing system updates: "AVAILABILITY,TIME". */
export const PATCH_LABEL = 'shoal.patch'
/** A patch that has taken longer than this counts as interrupted. */
export const PATCH_TIMEOUT_MS = 3_600_000

export interface Zone {
  readonly label: string
  readonly name: string
}

/**
 * The zone of a node with these labels. A volume's copies are preferably placed in another zone than the volume, and
 * the dashboard groups nodes by zone.
 */
export function zoneOf(labels: Readonly<Record<string, string>>): Zone | undefined {
  for (const label of ZONE_LABELS) {
    const name = labels[label]
    if (name !== undefined) return { label, name }
  }
  return undefined
}

export interface PatchMark {
  /** The node's availability before the patch, which is restored afterwards. */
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
