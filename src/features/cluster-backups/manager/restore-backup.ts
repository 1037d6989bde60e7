/** Restores one stack or all: downloads first, and then switches each stack's code and data in one transaction. */
import { updateNewest } from '../../../../manager/stack/revisions.ts'
import { imagesOf } from '../../../../manager/store/image-catalog.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { make } from '../../../api/codec/codec.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { restoreCommand, shortId, stackTitle } from '../model.ts'
import { servicesByStack } from './coverage.ts'
import { createBackup, imageFailures, pushedDigestsOf } from './create-backup.ts'
import { downloadImages, importHistory, importImages, importResources, importShared } from './import-state.ts'
import { backupError, backupPlanOf, updatePlan } from './records.ts'
import { earlierRestores, planRestore, type RestorePlan } from './restore-plan.ts'
import { RunContext } from './run-context.ts'
import { enableBackups } from './schedule.ts'
import { awaitCopy, startCopy, type StackCopy } from './stack-copy.ts'
import { awaitCutover, placeVolumes, releaseVolumes, stageVolumes, type VolumeTarget } from './stage-volumes.ts'

/** The first backup of a restored cluster leaves its operator time to look at the result. */
const FIRST_BACKUP_MS = 30 * 60_000

export async function runRestore(run: RunContext): Promise<void> {
  const { order } = run
  run.progress = 'Reading the backup'
  const plan = await planRestore(() => run.view, run.repository(order.settings), order)
  const failures = await (order.stack === '' ? restoreCluster(run, plan) : restoreStack(run, plan))
  if (failures.length > 0)
    throw backupError(`the restore is incomplete: ${failures.join('; ')}. Fix that, and run the command again`)
}

async function restoreStack(run: RunContext, plan: RestorePlan): Promise<readonly string[]> {
  const { stack } = run.order
  const { savedId, restored } = run.stored
  const isStaging = run.view.list('volume').some(({ move }) => move?.restore?.isHeld && run.owns(move.id))
  if (
    savedId === '' &&
    restored.length === 0 &&
    !isStaging &&
    backupPlanOf(run.view) !== undefined &&
    servicesByStack(run.view).has(stack)
  ) {
    // The nodes set the replaced data aside in any case, so a stack that cannot be saved is still restored.
    const error = await run.attempt(async () => {
      const { id, failures } = await createBackup(run, stack, 'restore')
      if (failures.length > 0) throw backupError(failures.join('; '))
      await run.tell(`To undo this restore: ${restoreCommand(stack, id)}`)
    })
    if (error !== '') await run.tell(`Warning: the present state was not saved: ${error}`)
  }
  const failures = await restoreCopies(run, plan, restored)
  if (failures.length === 0 && backupPlanOf(run.view) !== undefined)
    await run.tell('If all is well, run "shoal backup create": the newest backup may hold what you have just undone.')
  return failures
}

async function restoreCluster(run: RunContext, plan: RestorePlan): Promise<readonly string[]> {
  const { isTrial, settings } = run.order
  const { saved } = plan.backup
  await run.update((tx, nextId) => {
    plan.nodes.copyLabels(tx)
    importShared(tx, saved, isTrial, nextId)
  })
  const failures = await restoreCopies(
    run,
    plan,
    earlierRestores(run.view, run.order).flatMap(({ restored }) => restored),
  )
  const done = earlierRestores(run.view, run.order).flatMap(({ restored }) => restored)
  // A followed stack would be deployed without its data, and the next backup would pass for a complete one.
  if (plan.copies.some(({ name }) => !done.includes(name) && !servicesByStack(run.view).has(name)))
    return [
      ...failures,
      'alerts, followed stacks and backups stay off until you restore or deploy what is missing, and run this again',
    ]
  await run.update((tx, nextId) => {
    importResources(tx, saved, isTrial)
    const { schedule, keep, testSchedule } = backupPlanOf(saved) ?? {}
    const request = make('EnableBackupsRequest', { settings, schedule, keep, testSchedule: testSchedule || 'never' })
    if (isTrial || backupPlanOf(tx) !== undefined) return
    enableBackups(tx, request, nextId(), run.nowMs)
    updatePlan(tx, () => ({ nextAtMs: run.nowMs + FIRST_BACKUP_MS }))
  })
  if (failures.length > 0) return failures
  const addresses = run.view.list('node').flatMap(({ status }) => status?.addr || [])
  await run.tell(
    isTrial
      ? 'This is a trial, without routes, published ports or a way out. ' +
          'Use "shoal port-forward" and "shoal exec" to look at it.'
      : 'Backups, alerts and followed stacks are on again. ' +
          `Point your DNS records at the new hosts: ${someNames(addresses)}`,
  )
  return failures
}

/** @param done the stacks that have switched already @returns the failures. One stack's costs no other its restore. */
async function restoreCopies(run: RunContext, plan: RestorePlan, done: readonly string[]): Promise<readonly string[]> {
  const { backup, nodes, copies } = plan
  const failures = new Map<StackCopy, string>()
  const forEach = async (
    selected: readonly StackCopy[],
    doing: string,
    step: (copy: StackCopy) => Promise<unknown>,
  ): Promise<void> => {
    for (const [at, copy] of selected.entries()) {
      run.progress = `${doing} ${stackTitle(copy.name)} (${at + 1} of ${selected.length})`
      const error = failures.has(copy) ? '' : await run.attempt(() => step(copy))
      if (error !== '') failures.set(copy, error)
    }
  }
  // A stack that was restored or deployed by hand after a failure may have taken writes.
  const open = copies.filter(
    ({ name }) =>
      !done.includes(name) && (run.order.stack !== '' || name === '' || !servicesByStack(run.view).has(name)),
  )
  const targets = new Map<StackCopy, readonly VolumeTarget[]>()
  await forEach(open, 'Downloading the volumes of', async copy => {
    const placed = await run.update((tx, nextId) => placeVolumes(tx, copy, nodes, nextId))
    targets.set(copy, placed)
    const left = copy.volumes.filter(({ saved }) => !placed.some(target => target.saved === saved))
    await run.tell(
      ...left.map(
        ({ source, record }) => `Warning: no node is left for the replica's volume ${source} from ${record.hostname}`,
      ),
    )
    await stageVolumes(run, backup, placed)
  })
  run.progress = 'Downloading the images'
  const wanted = open.length === failures.size ? [] : wantedImages(backup.saved, run.order.stack)
  const missing = await downloadImages(backup, wanted)
  await forEach(open, 'Switching to', async copy => {
    const [lost] = imageFailures(backup.saved, servicesByStack(backup.saved).get(copy.name) ?? [], missing)
    // A new cluster is better off with the data, since the image can be built again.
    if (lost !== undefined && servicesByStack(run.view).has(copy.name)) throw backupError(lost)
    for (const { nodeId } of targets.get(copy) ?? []) {
      const { hostname, diskProblem } = run.view.get('node', nodeId)?.description ?? {}
      if (diskProblem !== undefined) throw backupError(`${hostname} can start no task: ${diskProblem}; make room there`)
    }
    await run.update((tx, nextId) => {
      importImages(
        tx,
        run,
        backup.saved,
        wanted.filter(digest => !missing.includes(digest)),
      )
      switchTo(tx, run, plan, copy, targets.get(copy) ?? [], nextId)
    })
  })
  await forEach(copies, 'Starting', async copy => {
    await awaitCutover(run, targets.get(copy) ?? [])
    await awaitCopy(run, copy)
    const title = stackTitle(copy.name)
    const again = copy.name === '' ? '' : `; --stack ${copy.name} replaces it`
    await run.tell(
      run.stored.restored.includes(copy.name)
        ? `Restored ${title}`
        : `Running: ${title}, which was restored or deployed earlier and keeps its present data${again}`,
    )
  })
  const isSwitched = ({ name }: StackCopy): boolean => [...done, ...run.stored.restored].includes(name)
  return [...failures].map(
    ([copy, error]) => `${stackTitle(copy.name)}: ${error}${isSwitched(copy) ? '' : ' (nothing was replaced)'}`,
  )
}

function wantedImages(saved: StoreView, stack: string): readonly string[] {
  const earlier = imagesOf(saved).filter(({ owner }) => stack === '' || owner?.stack === stack)
  return [...earlier.map(({ digest }) => digest), ...pushedDigestsOf(saved, servicesByStack(saved).get(stack) ?? [])]
}

function switchTo(
  tx: StoreTx,
  run: RunContext,
  { backup, nodes }: RestorePlan,
  copy: StackCopy,
  targets: readonly VolumeTarget[],
  nextId: () => string,
): void {
  const { name } = copy
  if (!run.order.isTrial) importHistory(tx, backup.saved, name, nodes)
  const before = tx.get('stack', name)?.revisions.at(-1)?.number
  releaseVolumes(tx, targets, run.nowMs)
  startCopy(tx, copy, nextId, run.nowMs)
  updateNewest(tx, name, revision =>
    revision.number === before
      ? revision
      : { ...revision, message: `restored from backup ${shortId(backup.entry.id)}` },
  )
  run.note(tx, ({ restored, order }) => ({
    restored: [...restored, name],
    order: order && { ...order, backupId: backup.entry.id },
  }))
}
