/** Makes a backup: the volumes first, and last the manifest, without which it does not count. */
import { isMigration } from '../../../../manager/start-order/condition.ts'
import { resolveImage } from '../../../../manager/store/image-catalog.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { rolloutOf } from '../../../../manager/store/rollout.ts'
import { nameOf, stackObjects } from '../../../../manager/store/stack-objects.ts'
import { make } from '../../../api/codec/codec.ts'
import type { BackupReason, SavedVolume } from '../../../api/generated/cluster-backups.ts'
import type { Service } from '../../../api/generated/objects.ts'
import { imagesOfTask } from '../../../api/swarm/task-images.ts'
import { counted } from '../../../api/swarm/trouble/new-trouble.ts'
import { humanSize } from '../../../base/human-size.ts'
import { pauseNote } from '../../volumes/model.ts'
import { shortId } from '../model.ts'
import { coveredVolumes, servicesByStack, type CoveredVolume } from './coverage.ts'
import { newManifest } from './manifest.ts'
import { backupError, resultsOf, seriesOf, updateResults } from './records.ts'
import { applyRetention } from './retention.ts'
import type { RunContext } from './run-context.ts'
import { saveVolumes } from './save-volumes.ts'
import { recordBackupEnd } from './schedule.ts'
import { RESTORE_SECRET } from './stage-volumes.ts'

/** How often the volumes are saved if deployments keep changing their stack meanwhile. */
const ROUNDS_MAX = 3
/** How long a stack is saved alone, before the next one begins beside it. */
const HEAD_START_MS = 5 * 60_000
/** How long a scheduled backup waits for a stack's migration, so as not to save a schema that is half changed. */
const MIGRATION_WAIT_MS = 30 * 60_000

export interface CreatedBackup {
  readonly id: string
  /** What it lacks. */
  readonly failures: readonly string[]
  /** The nodes whose outage explains all failures. */
  readonly downNodeIds: readonly string[]
}

export async function runBackup(run: RunContext): Promise<void> {
  const { stack, reason, withStacks } = run.order
  let created: CreatedBackup | undefined
  const error = await run.attempt(async () => {
    created = await createBackup(run, stack, reason, withStacks)
    if (created.failures.length > 0) throw backupError(`the backup is incomplete: ${created.failures.join('; ')}`)
  })
  if (stack === '') await run.update(tx => recordBackupEnd(tx, error, created?.downNodeIds ?? [], run.nowMs))
  // Pruning takes time, and a deployment waits for its backup.
  if (created !== undefined && reason !== 'deployment') await applyRetention(run)
  if (error !== '') throw backupError(error)
}

/** @param only a stack; empty for the whole cluster @param withStacks further stacks beside `only` */
export async function createBackup(
  run: RunContext,
  only: string,
  reason: BackupReason,
  withStacks: readonly string[] = [],
): Promise<CreatedBackup> {
  const chosen = only === '' ? undefined : [only, ...withStacks]
  run.progress = 'Opening the repository'
  const repository = run.repository()
  // No container is frozen for a repository that does not answer.
  await repository.ask('list')
  const volumes = await saveStacks(run, chosen)
  const { view } = run
  const byStack = [...servicesByStack(view)].filter(([stack]) => chosen?.includes(stack) ?? true)
  const failures = volumes
    .filter(({ error }) => error !== '')
    .map(({ id, error }) => `volume ${nameOf(view.get('volume', id) ?? {})}: ${error}`)
  const entry = make('BackupEntry', {
    atMs: run.nowMs,
    series: seriesOf(view),
    reason,
    isWhole: only === '',
    stacks: byStack.flatMap(([stack]) => stack || []).sort(),
    snapshots: [...new Set(volumes.flatMap(({ snapshot }) => snapshot || []))],
    bytes: totalBytes(volumes),
    failures: failures.length,
  })
  run.progress = 'Saving the state and the images'
  const whole = newManifest(
    view,
    byStack.flatMap(([, services]) => services),
    volumes,
  )
  // A restore or a test may be downloading meanwhile.
  const objects = whole.objects.filter(({ secret }) => !nameOf(secret ?? {}).startsWith(RESTORE_SECRET))
  const manifest = { ...whole, objects }
  const {
    ids: [id = ''],
    missingImages,
  } = await repository.ask('save', { entry, manifest })
  await run.update(tx => {
    run.note(tx, () => ({ savedId: id }))
    for (const [stack] of byStack)
      recordSaved(
        tx,
        stack,
        volumes.filter(volume => volume.stack === stack),
        entry.atMs,
      )
  })
  const content = `${counted(volumes.length - failures.length, 'volume')}, ${humanSize(entry.bytes, 3)}`
  const what = chosen === undefined ? 'the cluster' : `the stack${chosen.length > 1 ? 's' : ''} ${chosen.join(', ')}`
  const lost = byStack.flatMap(([, services]) => imageFailures(view, services, missingImages))
  const outcome =
    failures.length + lost.length === 0
      ? `Saved ${what} as backup ${shortId(id)}`
      : `Backup ${shortId(id)} has only a part of ${what}`
  await run.tell(`${outcome} (${content})`, ...pauseAdvice(view, volumes))
  return { id, failures: [...failures, ...lost], downNodeIds: lost.length > 0 ? [] : nodesToBlame(view, volumes) }
}

/** The nodes of the unsaved volumes, if all of them are down. */
function nodesToBlame(view: StoreView, volumes: readonly SavedVolume[]): readonly string[] {
  const ids = volumes.filter(({ error }) => error !== '').map(({ id }) => view.get('volume', id)?.nodeId ?? '')
  return ids.every(id => view.get('node', id)?.status?.state === 'down') ? [...new Set(ids)] : []
}

/**
 * Saves the volumes stack by stack, and again for a stack that has been deployed meanwhile.
 * @param chosen undefined for all stacks
 */
async function saveStacks(run: RunContext, chosen: readonly string[] | undefined): Promise<readonly SavedVolume[]> {
  const saved = new Map<string, { readonly version: string; readonly volumes: readonly SavedVolume[] }>()
  const volumesOf = (stack: string): readonly CoveredVolume[] =>
    coveredVolumes(run.view).filter(each => each.stack === stack)
  const versionOf = (stack: string): string =>
    [
      ...stackObjects(run.view, stack).services.map(({ spec }) => spec?.task?.container?.image),
      run.view.get('stack', stack)?.revisions.findLast(({ client }) => client !== '')?.number,
      ...volumesOf(stack).map(({ volume }) => `${volume.id} ${volume.treeId}`),
    ].join()
  const save = async (stack: string, isBesideOthers: boolean): Promise<void> => {
    run.progress = `Waiting for the migration of ${stack}`
    if (chosen === undefined) await run.until(view => !isMigrating(view, stack), MIGRATION_WAIT_MS)
    const version = versionOf(stack)
    const volumes = await saveVolumes(run, volumesOf(stack))
    // Two snapshots may not fit on a disk that has room for each, so such a failure gets another round.
    saved.set(stack, { version: isBesideOthers && volumes.some(({ error }) => error !== '') ? '' : version, volumes })
  }
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const slow = new Set<Promise<void>>()
    for (const stack of chosen ?? new Set(coveredVolumes(run.view).map(each => each.stack))) {
      if (saved.get(stack)?.version === versionOf(stack)) continue
      const saving = save(stack, slow.size > 0)
      if (!(await run.waitFor(saving, round === 0 ? HEAD_START_MS : MIGRATION_WAIT_MS))) slow.add(saving)
    }
    await Promise.all(slow)
  }
  return [...saved.values()].flatMap(({ volumes }) => volumes).filter(({ id }) => run.view.get('volume', id))
}

function isMigrating(view: StoreView, stack: string): boolean {
  return stackObjects(view, stack).services.some(
    service => rolloutOf(service).state === 'running' && isMigration(view, service),
  )
}

function recordSaved(tx: StoreTx, stack: string, volumes: readonly SavedVolume[], nowMs: number): void {
  const { sizes } = resultsOf(tx, stack)
  updateResults(tx, stack, {
    atMs: Math.min(nowMs, ...volumes.map(({ atMs }) => atMs)),
    bytes: totalBytes(volumes),
    pauseMs: Math.max(0, ...volumes.map(({ pauseMs }) => pauseMs)),
    sizes: Object.fromEntries(volumes.map(({ id, bytes }) => [id, Math.max(bytes, sizes[id] ?? 0)])),
  })
}

export function totalBytes(volumes: readonly SavedVolume[]): number {
  return volumes.reduce((sum, { bytes }) => sum + bytes, 0)
}

/** @param missing the digests of pushed images */
export function imageFailures(
  view: StoreView,
  services: readonly Service[],
  missing: readonly string[],
): readonly string[] {
  return services
    .filter(service => pushedDigestsOf(view, [service]).some(digest => missing.includes(digest)))
    .map(service => `the pushed image of ${nameOf(service)} is missing or damaged`)
}

export function pushedDigestsOf(view: StoreView, services: readonly Service[]): readonly string[] {
  return services
    .flatMap(({ spec }) => imagesOfTask(spec?.task))
    .flatMap(reference => resolveImage(view, reference)?.digest ?? [])
}

function pauseAdvice(view: StoreView, volumes: readonly SavedVolume[]): readonly string[] {
  const bySnapshot = new Map(volumes.filter(({ error }) => error === '').map(volume => [volume.snapshot, volume]))
  return [...bySnapshot.values()].flatMap(
    ({ id, pauseMs }) => pauseNote(nameOf(view.get('volume', id) ?? {}), pauseMs) ?? [],
  )
}
