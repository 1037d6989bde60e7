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
import { RESTORE_SECRET } from './stage-volumes.ts'

/** How often the volumes are saved if deployments keep changing their stack meanwhile. */
const ROUNDS_MAX = 3
/** How long a scheduled backup waits for a stack's migration, so as not to save a schema that is half changed. */
const MIGRATION_WAIT_MS = 30 * 60_000

export interface CreatedBackup {
  readonly id: string
  /** What it lacks. */
  readonly failures: readonly string[]
}

export async function runBackup(run: RunContext): Promise<void> {
  const { stack, reason } = run.order
  const { failures } = await createBackup(run, stack, reason)
  // Pruning takes time, and a deployment waits for its backup.
  if (reason !== 'deployment') await applyRetention(run)
  if (failures.length > 0) throw backupError(`the backup is incomplete: ${failures.join('; ')}`)
}

/** @param only a stack; empty for the whole cluster */
export async function createBackup(run: RunContext, only: string, reason: BackupReason): Promise<CreatedBackup> {
  const repository = run.repository()
  // No container is frozen for a repository that does not answer.
  await repository.ask('list')
  const volumes = await saveStacks(run, only)
  const { view } = run
  const byStack = [...servicesByStack(view)].filter(([stack]) => only === '' || stack === only)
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
  await run.tell(
    `Saved ${only === '' ? 'the cluster' : `the stack ${only}`} as backup ${shortId(id)} (${content})`,
    ...pauseAdvice(view, volumes),
  )
  const lost = byStack.flatMap(([, services]) => imageFailures(view, services, missingImages))
  return { id, failures: [...failures, ...lost] }
}

/** Saves the volumes stack by stack, and again for a stack that has been deployed meanwhile. */
async function saveStacks(run: RunContext, only: string): Promise<readonly SavedVolume[]> {
  const saved = new Map<string, { readonly version: string; readonly volumes: readonly SavedVolume[] }>()
  const volumesOf = (stack: string): readonly CoveredVolume[] =>
    coveredVolumes(run.view).filter(each => each.stack === stack)
  const versionOf = (stack: string): string =>
    [
      ...stackObjects(run.view, stack).services.map(({ spec }) => spec?.task?.container?.image),
      run.view.get('stack', stack)?.revisions.findLast(({ client }) => client !== '')?.number,
      ...volumesOf(stack).map(({ volume }) => `${volume.id} ${volume.treeId}`),
    ].join()
  for (let round = 0; round < ROUNDS_MAX; round++)
    for (const stack of only === '' ? new Set(coveredVolumes(run.view).map(each => each.stack)) : [only]) {
      if (saved.get(stack)?.version === versionOf(stack)) continue
      run.progress = `Waiting for the migration of ${stack}`
      if (only === '') await run.until(view => !isMigrating(view, stack), MIGRATION_WAIT_MS)
      saved.set(stack, { version: versionOf(stack), volumes: await saveVolumes(run, volumesOf(stack)) })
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
