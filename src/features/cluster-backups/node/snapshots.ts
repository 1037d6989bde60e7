/** How the cluster's backups appear among the snapshots of a restic repository. */
import type { BackupEntry, BackupReason } from '../../../api/generated/cluster-backups.ts'
import { keepOptions } from '../../../api/swarm/volume/volume-labels.ts'
import { assertForgotten, Restic, retryWhileLocked } from '../../../daemon/restic/restic.ts'
import { SNAPSHOT_POOL } from '../model.ts'

/** Volume snapshots are tagged `shoal`, so earlier versions overlook these. */
const MANIFEST_TAG = 'shoal-cluster'
const REASONS: readonly BackupReason[] = ['manual', 'scheduled', 'deployment', 'restore']

/** A snapshot as `restic snapshots --json` prints it. original: its id before its tags were changed. */
interface Snapshot {
  readonly id: string
  readonly original?: string
  readonly time: string
  readonly tags?: readonly string[]
}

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
export async function listEntries(restic: Restic, signal: AbortSignal): Promise<readonly BackupEntry[]> {
  return entriesIn(await listSnapshots(restic, signal))
}

/** The scheduled backups of a series that the rules do not keep. */
export async function findExpired(
  restic: Restic,
  series: string,
  keep: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const args = [
    'forget',
    '--dry-run',
    '--no-lock',
    '--json',
    '--group-by',
    '',
    '--tag',
    `${MANIFEST_TAG},series=${series},reason=scheduled`,
  ]
  const { stdout } = await restic.run([...args, ...(keepOptions(keep) ?? [])], signal)
  const groups = JSON.parse(stdout.toString().trim() || 'null') as
    | readonly { readonly remove: readonly Snapshot[] | null }[]
    | null
  return (groups ?? []).flatMap(({ remove }) => remove ?? []).map(({ id }) => id)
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
  await run(['forget', '-q', ...ids])
  const all = await listSnapshots(restic, signal)
  assertForgotten(ids, all)
  const used = new Set([...kept, ...entriesIn(all).flatMap(({ snapshots }) => snapshots)])
  const isUnused = (snapshot: Snapshot): boolean =>
    valuesOf(snapshot, 'series')[0]?.endsWith(`/${SNAPSHOT_POOL}`) === true &&
    [...valuesOf(snapshot, 'cluster'), ...valuesOf(snapshot, 'incarnation')].join('.') === series &&
    !used.has(snapshot.id) &&
    !used.has(snapshot.original ?? '')
  const unused = all.filter(isUnused).map(({ id }) => id)
  await run(unused.length > 0 ? ['forget', '-q', '--prune', ...unused] : ['prune', '-q'])
}

async function listSnapshots(restic: Restic, signal: AbortSignal): Promise<readonly Snapshot[]> {
  const { stdout } = await restic.run(['snapshots', '--no-lock', '--json'], signal)
  return (JSON.parse(stdout.toString()) as Snapshot[] | null) ?? []
}

function entriesIn(snapshots: readonly Snapshot[]): readonly BackupEntry[] {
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
    .sort((a, b) => a.atMs - b.atMs)
}

function valuesOf({ tags = [] }: Snapshot, key: string): readonly string[] {
  return tags.filter(tag => tag.startsWith(`${key}=`)).map(tag => tag.slice(key.length + 1))
}
