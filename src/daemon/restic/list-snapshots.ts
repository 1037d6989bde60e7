/** Lists a repository's snapshots. restic passes over what it cannot read, and still exits with 0. */
import { withPlausibleTimes } from './misdated-snapshots.ts'
import { resticFailedError, resticWarnings, retriedOperation } from './restic-errors.ts'
import type { Restic } from './restic.ts'

/** Another restic may retag or forget a snapshot during a listing. Only what fails each time is a warning. */
const ATTEMPTS_MAX = 3

/** A snapshot as `restic snapshots --json` prints it. */
export interface ResticSnapshot {
  readonly id: string
  /** The snapshot's id before its tags were changed. */
  readonly original?: string
  readonly time: string
  readonly hostname?: string
  readonly tags?: readonly string[]
  /** Not from restic: the repository dates it too late. See withPlausibleTimes(). */
  readonly isMisdated?: boolean
}

export interface SnapshotList {
  /** Oldest first. */
  readonly snapshots: readonly ResticSnapshot[]
  /** Why snapshots may be missing from the list. Nothing may be deleted on the strength of such a list. */
  readonly warnings: readonly string[]
}

/** Lists the snapshots that have all of `tags`. Takes no lock, so it works with a full repository. */
export async function listSnapshots(
  restic: Restic,
  tags: readonly string[],
  signal: AbortSignal,
): Promise<SnapshotList> {
  const args = ['snapshots', '--no-lock', '--json', ...(tags.length === 0 ? [] : ['--tag', tags.join(',')])]
  for (let attempt = 1; ; attempt++) {
    const isLast = attempt === ATTEMPTS_MAX
    const again = new AbortController()
    // restic 0.14 would keep asking for a snapshot that has been removed.
    const onErrorLine = (line: string): void => {
      if (!isLast && retriedOperation(line)?.startsWith('Load(<snapshot/') === true) again.abort(new Error(line))
    }
    try {
      const { stdout, stderr } = await restic.run(args, AbortSignal.any([signal, again.signal]), { onErrorLine })
      const warnings = resticWarnings(stderr, restic.settings)
      if (warnings.length === 0 || isLast)
        return { snapshots: parseSnapshots(stdout.toString(), restic.host.clock.nowMs()), warnings }
    } catch (error) {
      if (error !== again.signal.reason) throw error
    }
  }
}

/** Refuses to go on towards a deletion. */
export function assertComplete({ warnings }: Pick<SnapshotList, 'warnings'>): void {
  if (warnings.length > 0) throw resticFailedError(warnings.join('; '))
}

/** Newer versions of `restic forget` succeed though the server has refused to delete. */
export function assertForgotten(ids: readonly string[], remaining: SnapshotList): void {
  assertComplete(remaining)
  const kept = ids.find(id => remaining.snapshots.some(each => each.id.startsWith(id)))
  if (kept !== undefined)
    throw resticFailedError(`snapshot ${kept.slice(0, 8)} is still there; check that the key may delete`)
}

function parseSnapshots(text: string, nowMs: number): readonly ResticSnapshot[] {
  try {
    const snapshots = (JSON.parse(text) as readonly ResticSnapshot[] | null) ?? []
    if (snapshots.every(({ id, time }) => typeof id === 'string' && Number.isFinite(Date.parse(time))))
      return withPlausibleTimes(snapshots, nowMs).toSorted((a, b) => Date.parse(a.time) - Date.parse(b.time))
  } catch {
    // The error below covers every other output.
  }
  throw resticFailedError(`restic printed no list of snapshots, but ${JSON.stringify(text.slice(0, 100))}`)
}
