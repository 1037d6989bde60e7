import type { DiskPressure } from '../generated/objects.ts'
import type { DiskUsage } from '../generated/troubles.ts'

/**
 * - `filling`: above the mark at which cleaning begins, and cleaning frees no more. The node gets tasks as usual.
 * - `nearly-full`: it gets no new tasks, and replacements of tasks only if no other node can run them.
 * - `full`: it cannot store any task.
 */
export type DiskLevel = 'filling' | 'nearly-full' | 'full'

export interface DiskState {
  readonly level: DiskLevel
  /** Such as "the disk of /var/lib/shoal is more than 95 % full". */
  readonly reason: string
  /** Reported with heartbeats, and not stored. */
  readonly usage?: DiskUsage | undefined
}

/** Undefined while the node's disk has room, and for versions that do not report it. */
export function diskStateOf(
  description:
    | { readonly diskProblem?: string | undefined; readonly diskPressure?: DiskPressure | undefined }
    | undefined,
): DiskState | undefined {
  const { diskProblem, diskPressure } = description ?? {}
  if (diskProblem !== undefined) return { level: 'full', reason: diskProblem }
  if (diskPressure === undefined) return undefined
  return { level: diskPressure.isNearlyFull ? 'nearly-full' : 'filling', reason: diskPressure.reason }
}

/** Prefix of `Status.Message` for a node that is ready, but gets no new tasks because it cannot store them. */
export const DISK_FULL = 'disk full'
/** Prefix of `Status.Message` for a node that accepts only replacement tasks. */
export const DISK_NEARLY_FULL = 'disk nearly full'
/** Prefix of `Status.Message` for a node that accepts all tasks, but stays above the high watermark despite cleanup. */
export const DISK_FILLING = 'disk filling'
