/** How the cluster's backups appear among the snapshots of a restic repository. */
import type {
  BackupEntry,
  BackupReason,
  RepositoryAnswer,
  VolumeSnapshot,
} from '../../../api/generated/cluster-backups.ts'
import { keepOptions } from '../../../api/swarm/volume/volume-labels.ts'
import {
  assertComplete,
  assertForgotten,
  listSnapshots,
  type ResticSnapshot,
} from '../../../daemon/restic/list-snapshots.ts'
import { planRetention } from '../../../daemon/restic/misdated-snapshots.ts'
import { resticWarnings } from '../../../daemon/restic/restic-errors.ts'
import { Restic, retryWhileLocked } from '../../../daemon/restic/restic.ts'
import { SNAPSHOT_POOL } from '../model.ts'

/** Volume snapshots are tagged `shoal`, so earlier versions overlook these. */
const MANIFEST_TAG = 'shoal-cluster'
const COMPLETE_TAG = 'failures=0'
const REASONS: readonly BackupReason[] = ['manual', 'scheduled', 'deployment', 'restore']

export function entryTags({
  series,
  reason,
  isWhole,
  stacks,
  snapshots,
  bytes,
  failures,
}: BackupEntry): readonly string[] {
  return [
    MANIFEST_TAG,
    `series=${series}`,
    `reason=${reason}`,
    ...(isWhole ? ['whole'] : []),
    ...stacks.map(stack => `stack=${stack.replaceAll(',', ' ')}`),
    ...snapshots.map(id => `uses=${id}`),
    `bytes=${bytes}`,
    `failures=${failures}`,
  ]
}

/** Oldest first. */
export async function listEntries(
  restic: Restic,
  signal: AbortSignal,
): Promise<Pick<RepositoryAnswer, 'entries' | 'snapshots' | 'warnings'>> {
  const { snapshots, warnings } = await listSnapshots(restic, [], signal)
  return { entries: entriesIn(snapshots), snapshots: { all: volumeSnapshotsIn(snapshots) }, warnings }
}

/** The scheduled backups of a series that the rules do not keep. */
export async function findExpired(
  restic: Restic,
  series: string,
  keep: string,
  signal: AbortSignal,
): Promise<Pick<RepositoryAnswer, 'ids' | 'warnings'>> {
  const own = [MANIFEST_TAG, `series=${series}`, 'reason=scheduled']
  const list = await listSnapshots(restic, own, signal)
  const plan = planRetention(keepOptions(keep) ?? [], list.snapshots, restic.host.clock)
  if (plan === undefined) return { ids: [], warnings: list.warnings }
  const dryRun = async (
    ...tags: string[]
  ): Promise<{ removed: readonly ResticSnapshot[]; warnings: readonly string[] }> => {
    const filter = [...own, ...tags].join()
    const args = ['forget', '--dry-run', '--no-lock', '--json', '--group-by', '', '--tag', filter]
    const { stdout, stderr } = await restic.run([...args, ...plan.rules], signal)
    const groups = JSON.parse(stdout.toString().trim() || 'null') as
      | readonly { readonly remove: readonly ResticSnapshot[] | null }[]
      | null
    const removed = (groups ?? []).flatMap(({ remove }) => remove ?? [])
    return { removed, warnings: resticWarnings(stderr, restic.settings) }
  }
  // Complete backups are counted among themselves, so that no incomplete one displaces them.
  const [complete, all] = await Promise.all([dryRun(COMPLETE_TAG), dryRun()])
  const incomplete = all.removed.filter(({ tags }) => !tags?.includes(COMPLETE_TAG))
  const expired = [...complete.removed, ...incomplete].map(({ id }) => id).filter(id => !plan.backdated.includes(id))
  return {
    ids: [...new Set([...expired, ...plan.misdated])],
    warnings: [...new Set([...list.warnings, ...complete.warnings, ...all.warnings])],
  }
}

/** Removes backups, and then the volume snapshots of their series that no other backup uses, except `kept`. */
export async function forgetEntries(
  restic: Restic,
  { series, snapshots: kept }: BackupEntry,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const run = (args: readonly string[]): Promise<unknown> =>
    retryWhileLocked(restic, () => restic.run(args, signal), signal)
  assertComplete(await listSnapshots(restic, [], signal))
  await run(['forget', '-q', ...ids])
  const remaining = await listSnapshots(restic, [], signal)
  assertForgotten(ids, remaining)
  const all = remaining.snapshots
  const used = new Set([...kept, ...entriesIn(all).flatMap(({ snapshots }) => snapshots)])
  const isUnused = (snapshot: ResticSnapshot): boolean =>
    valuesOf(snapshot, 'series')[0]?.endsWith(`/${SNAPSHOT_POOL}`) === true &&
    [...valuesOf(snapshot, 'cluster'), ...valuesOf(snapshot, 'incarnation')].join('.') === series &&
    !used.has(snapshot.id) &&
    !used.has(snapshot.original ?? '')
  const unused = all.filter(isUnused).map(({ id }) => id)
  await run(unused.length > 0 ? ['forget', '-q', '--prune', ...unused] : ['prune', '-q'])
}

function entriesIn(snapshots: readonly ResticSnapshot[]): readonly BackupEntry[] {
  return snapshots
    .filter(({ tags }) => tags?.includes(MANIFEST_TAG))
    .map(snapshot => {
      const countOf = (key: string): number =>
        Number(valuesOf(snapshot, key).find(text => /^\d{1,15}$/.test(text)) ?? 0)
      return {
        id: snapshot.id,
        atMs: Date.parse(snapshot.time),
        series: valuesOf(snapshot, 'series')[0] ?? '',
        reason: REASONS.find(reason => valuesOf(snapshot, 'reason').includes(reason)) ?? 'manual',
        isWhole: snapshot.tags?.includes('whole') === true,
        stacks: valuesOf(snapshot, 'stack'),
        snapshots: valuesOf(snapshot, 'uses'),
        bytes: countOf('bytes'),
        failures: countOf('failures'),
      }
    })
}

/** A snapshot of volumes is complete by its own tag, or by another snapshot's `confirms`. */
function volumeSnapshotsIn(snapshots: readonly ResticSnapshot[]): readonly VolumeSnapshot[] {
  const confirmed = snapshots.flatMap(snapshot => valuesOf(snapshot, 'confirms')).filter(id => id !== '')
  return snapshots
    .filter(({ id, tags = [] }) => tags.includes('complete') || confirmed.some(short => id.startsWith(short)))
    .map(snapshot => ({
      id: snapshot.id,
      original: snapshot.original ?? '',
      atMs: Date.parse(snapshot.time),
      series: [...valuesOf(snapshot, 'cluster'), ...valuesOf(snapshot, 'incarnation')].join('.'),
      volumeIds: valuesOf(snapshot, 'volume-id'),
      bytes: Number(valuesOf(snapshot, 'bytes').find(text => /^\d{1,15}$/.test(text)) ?? 0),
    }))
}

function valuesOf({ tags = [] }: ResticSnapshot, key: string): readonly string[] {
  return tags.filter(tag => tag.startsWith(`${key}=`)).map(tag => tag.slice(key.length + 1))
}
