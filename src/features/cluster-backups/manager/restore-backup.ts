/** Restores one stack or all: gets data and images first, and then switches each stack in one transaction. */
import { replacedRevision } from '../../../../manager/control/revision-outcome.ts'
import { addRevision, REPLACED, updateNewest } from '../../../../manager/stack/revisions.ts'
import { imagesOf } from '../../../../manager/store/image-catalog.ts'
import type { StoreTx } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import { make } from '../../../api/codec/codec.ts'
import type { RestoreStep } from '../../../api/generated/cluster-backups.ts'
import type { StackRevision } from '../../../api/generated/objects.ts'
import { isComposeService } from '../../../api/swarm/stack.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { dataEpoch } from '../../../api/swarm/volume/data-epoch.ts'
import { restoreCommand, shortId, stackTitle } from '../model.ts'
import { servicesByStack } from './coverage.ts'
import { createBackup, imageFailures, pushedDigestsOf } from './create-backup.ts'
import { downloadImages, importHistory, importImages, importResources, importShared } from './import-state.ts'
import { observeAddresses, observePart } from './observe-restore.ts'
import { hasFailed, rehearseParts } from './plan-services.ts'
import { pullImages } from './pull-images.ts'
import { backupError, backupPlanOf, updatePlan } from './records.ts'
import { earlierRestores } from './restore-choice.ts'
import { planRestore, type PreparedRestore, type RestorePart } from './restore-plan.ts'
import type { RunContext } from './run-context.ts'
import { enableBackups } from './schedule.ts'
import { awaitCopy, startCopy, type StackCopy } from './stack-copy.ts'
import { placeVolumes, presentVolumes, releaseVolumes, stageVolumes, type VolumeTarget } from './stage-volumes.ts'
import { isIntact } from './survey-volumes.ts'

/** The first backup of a restored cluster leaves its operator time to look at the result. */
const FIRST_BACKUP_MS = 30 * 60_000
/** How long a new leader waits for a node to say which data it has set aside. */
const INVENTORY_WAIT_MS = 60_000

export async function runRestore(run: RunContext): Promise<void> {
  run.progress = 'Reading the backup'
  const restore = await planRestore(run, run.order, run.stored)
  await run.update(tx => run.note(tx, ({ choice }) => ({ choice: choice || restore.plan.choice })))
  await run.tell(...restore.warnings)
  const failures = await (run.order.stack === '' ? restoreCluster(run, restore) : restoreStack(run, restore))
  if (failures.length > 0) throw backupError(`the restore is incomplete: ${failures.join('. ')}`)
}

async function restoreStack(run: RunContext, restore: PreparedRestore): Promise<readonly string[]> {
  const { stack } = run.order
  const { savedId, restored } = run.stored
  const isStaging = run.view.list('volume').some(({ move }) => move?.restore?.isHeld && run.owns(move.id))
  const isBegun = savedId !== '' || restored.length > 0 || isStaging
  const isBlocked = restore.plan.stacks.some(({ obstacle }) => obstacle !== '')
  if (!isBegun && !isBlocked && backupPlanOf(run.view) !== undefined && servicesByStack(run.view).has(stack)) {
    // The nodes set the replaced data aside in any case, so a stack that cannot be saved is still restored.
    const error = await run.attempt(async () => {
      const { failures } = await createBackup(run, stack, 'restore')
      if (failures.length > 0) throw backupError(failures.join('; '))
    })
    if (error !== '') await run.tell(`Warning: the present state was not saved completely: ${error}`)
  }
  if (run.stored.savedId !== '') await run.tell(`To undo this restore: ${restoreCommand(stack, run.stored.savedId)}`)
  const failures = await restoreParts(run, restore)
  if (failures.length === 0 && backupPlanOf(run.view) !== undefined)
    await run.tell('If all is well, run "shoal backup create": the newest backup may hold what you have just undone.')
  return failures
}

async function restoreCluster(run: RunContext, restore: PreparedRestore): Promise<readonly string[]> {
  const { isTrial, settings } = run.order
  const { saved } = restore.state
  await run.update((tx, nextId) => {
    restore.nodes.copyLabels(tx)
    importShared(tx, saved, isTrial, nextId)
  })
  const failures = await restoreParts(run, restore)
  const done = earlierRestores(run.view, run.order).flatMap(({ restored }) => restored)
  // A followed stack would be deployed without its data, and the next backup would pass for a complete one.
  if (restore.parts.some(({ copy: { name } }) => !done.includes(name) && !servicesByStack(run.view).has(name)))
    return [
      ...failures,
      'Alerts, followed stacks and backups stay off until you restore or deploy what is missing, and run this again',
    ]
  await run.update((tx, nextId) => {
    importResources(tx, saved, isTrial, run.nowMs)
    const { schedule, keep, testSchedule } = backupPlanOf(saved) ?? {}
    const request = make('EnableBackupsRequest', { settings, schedule, keep, testSchedule: testSchedule || 'never' })
    if (isTrial || backupPlanOf(tx) !== undefined) return
    enableBackups(tx, request, nextId(), run.nowMs)
    updatePlan(tx, () => ({ nextAtMs: run.nowMs + FIRST_BACKUP_MS }))
  })
  const addresses = run.view.list('node').flatMap(({ status }) => status?.addr || [])
  await run.tell(
    isTrial
      ? 'This is a trial, without routes, published ports or outbound network. ' +
          'Use "shoal port-forward" and "shoal exec" to look at it.'
      : 'Backups, alerts and followed stacks are on again. ' +
          `Point your DNS records at the new hosts: ${someNames(addresses)}`,
  )
  return failures
}

/** @returns the failures. One stack's costs no other its restore. */
async function restoreParts(run: RunContext, restore: PreparedRestore): Promise<readonly string[]> {
  const { plan, nodes, parts } = restore
  const failures = new Map<RestorePart, string>()
  const forEach = async (
    selected: readonly RestorePart[],
    doing: string,
    step: (part: RestorePart) => Promise<unknown>,
  ): Promise<void> => {
    for (const [at, part] of selected.entries()) {
      run.progress = `${doing} ${stackTitle(part.copy.name)} (${at + 1} of ${selected.length})`
      const error = failures.has(part) ? '' : await run.attempt(() => step(part))
      if (error !== '') failures.set(part, error)
    }
  }
  const isSwitched = (part: RestorePart): boolean => part.isUntouched || run.stored.restored.includes(part.copy.name)
  const open = parts.filter(part => !isSwitched(part))
  const targets = new Map<RestorePart, readonly VolumeTarget[]>()
  await forEach(open, 'Downloading the volumes of', async part => {
    const obstacle = plan.stacks.find(({ name }) => name === part.copy.name)?.obstacle ?? ''
    if (obstacle !== '') throw backupError(obstacle)
    const placed = await run.update((tx, nextId) => placeVolumes(tx, withVolumes(part, 'restore'), nodes, nextId))
    targets.set(part, placed)
    await stageVolumes(run, part.backup, placed)
  })
  await forEach(open, 'Getting the images of', async part => {
    const digests = await getImages(run, restore, part)
    await checkTargets(run, targets.get(part) ?? [])
    const warnings = await run.update((tx, nextId) => {
      importImages(tx, run, part.backup.saved, digests)
      return switchTo(tx, run, restore, part, targets.get(part) ?? [], nextId)
    })
    await run.tell(...warnings.map(warning => `Warning: ${warning}`))
  })
  await forEach(parts, 'Starting', part => finish(run, restore, part))
  return [...failures].map(
    ([part, error]) =>
      `${stackTitle(part.copy.name)}: ${error}` +
      (isSwitched(part) ? '' : ' (nothing was replaced). Fix that, and run the command again'),
  )
}

/** The copy with those volumes for which the plan has this step, each with its planned data. */
function withVolumes({ copy, volumes }: RestorePart, step: RestoreStep): StackCopy {
  const chosen = copy.volumes.flatMap((order, at) => {
    const row = volumes[at]
    if (row?.step !== step) return []
    const setAside = row.data?.place === 'aside' ? row.data.id : undefined
    return { ...order, setAside, saved: { ...order.saved, snapshot: row.snapshot } }
  })
  return { ...copy, volumes: chosen }
}

/**
 * Reads the stack's pushed images. If it has services now, also makes sure that their successors have a place, and
 * their images there. A new cluster is better off with the data in any case, since an image can be built again.
 * @returns the digests of the pushed images
 */
async function getImages(run: RunContext, { nodes }: PreparedRestore, part: RestorePart): Promise<readonly string[]> {
  const { backup, copy } = part
  const { saved } = backup
  const services = servicesByStack(saved).get(copy.name) ?? []
  // Images that belong to no stack come back with the first one.
  const isWanted = (owner: string | undefined): boolean =>
    owner === copy.name || (run.order.stack === '' && owner === undefined && run.stored.restored.length === 0)
  const earlier = imagesOf(saved).filter(({ owner }) => isWanted(owner?.stack))
  const wanted = [...earlier.map(({ digest }) => digest), ...pushedDigestsOf(saved, services)]
  const missing = await downloadImages(backup, wanted)
  const digests = wanted.filter(digest => !missing.includes(digest))
  if (run.order.stack === '' || !servicesByStack(run.view).has(copy.name)) return digests
  const [lost] = imageFailures(saved, services, missing)
  if (lost !== undefined) throw backupError(lost)
  await run.update(tx => importImages(tx, run, saved, digests))
  // The download may have taken hours.
  const { obstacle = '', services: rows = [] } = rehearseParts(run, [part], nodes).get(copy.name) ?? {}
  if (obstacle !== '') throw backupError(obstacle)
  await pullImages(run, copy, rows)
  return digests
}

async function checkTargets(run: RunContext, targets: readonly VolumeTarget[]): Promise<void> {
  for (const { nodeId, source, setAside } of targets) {
    const { hostname, diskProblem } = run.view.get('node', nodeId)?.description ?? {}
    if (diskProblem !== undefined) throw backupError(`${hostname} can start no task: ${diskProblem}; make room there`)
    if (setAside === undefined) continue
    await run.until(() => run.inventories.hasReported(nodeId), INVENTORY_WAIT_MS)
    if (!run.inventories.setAsideFrom(source).some(each => each.nodeId === nodeId && each.name === setAside))
      throw backupError(`node ${hostname} no longer has ${setAside}`)
  }
}

/** @returns the warnings of startCopy() */
function switchTo(
  tx: StoreTx,
  run: RunContext,
  { nodes }: PreparedRestore,
  part: RestorePart,
  targets: readonly VolumeTarget[],
  nextId: () => string,
): readonly string[] {
  const { backup, copy } = part
  const { name } = copy
  const present = presentVolumes(tx, copy)
  for (const [at, order] of copy.volumes.entries()) {
    const volume = present.get(order)
    const step = part.volumes[at]?.step
    if ((step === 'keep' || step === 'wait') && (step === 'keep') !== (volume !== undefined && isIntact(tx, volume)))
      throw backupError(`volume ${order.source} has changed since the plan was made`)
  }
  const waiting = copy.volumes.filter((order, at) => part.volumes[at]?.step === 'wait' && !present.get(order)?.hasData)
  for (const { id } of placeVolumes(tx, { ...copy, volumes: waiting }, nodes, nextId)) {
    const volume = tx.get('volume', id)
    if (volume) tx.update('volume', { ...volume, epoch: dataEpoch(volume), missing: 'the restored backup lacks it' })
  }
  if (!run.order.isTrial) importHistory(tx, backup.saved, name, nodes)
  const before = replacedRevision(tx, name, REPLACED, run.nowMs)
  const replaced = targets.flatMap(({ id }) => tx.get('volume', id) ?? [])
  releaseVolumes(tx, targets, run.nowMs)
  const warnings = startCopy(tx, copy, nextId, run.nowMs)
  recordRestore(tx, part, before, run.nowMs)
  run.note(tx, ({ restored, epochs }) => ({
    restored: [...restored, name],
    epochs: { ...epochs, ...Object.fromEntries(replaced.map(volume => [volume.id, dataEpoch(volume)])) },
  }))
  return warnings
}

/** Names the backup in the restore's revision. Unchanged services get one too if it checks their addresses. */
function recordRestore(tx: StoreTx, part: RestorePart, before: StackRevision | undefined, nowMs: number): void {
  const { name, content } = part.copy
  const message = `restored from backup ${shortId(part.backup.entry.id)}`
  if (tx.get('stack', name)?.revisions.at(-1)?.number !== before?.number)
    return updateNewest(tx, name, revision => ({ ...revision, message }))
  if (before === undefined || !content.services.some(spec => isComposeService(spec.annotations))) return
  const { file, commit, origin, inputs } = before
  const awaited = content.services.map(spec => nameOf({ spec }))
  const note = { client: 'shoal', cause: 'deployment', message, file, commit, origin, inputs, awaited } as const
  addRevision(tx, name, note, before, nowMs)
}

/** Waits for the cutover and the services, and tells what has become of each. */
async function finish(run: RunContext, { plan }: PreparedRestore, part: RestorePart): Promise<void> {
  const { copy, isUntouched } = part
  const rows = plan.services.filter(({ stack }) => stack === copy.name)
  await run.until(view => [...presentVolumes(view, copy).values()].every(({ move }) => move?.restore?.isHeld !== true))
  const starts = (name: string): boolean =>
    !hasFailed(copy, name) && !rows.some(row => row.name === name && row.step === 'wait')
  const services = copy.content.services.filter(spec => starts(nameOf({ spec })))
  const error = await run.attempt(() => awaitCopy(run, { ...copy, content: { ...copy.content, services } }))
  const { lines, failures } = await observePart(run, part, rows, run.stored.savedId !== '')
  await run.tell(...lines)
  if (error !== '' || failures.length > 0) throw backupError([...failures, ...(error ? [error] : [])].join('; '))
  // A revision checks its addresses only after all its services have started.
  if (!isUntouched && services.length > 0 && services.length === copy.content.services.length) {
    const addresses = await observeAddresses(run, copy.name)
    await run.tell(...addresses.lines)
    if (addresses.failures.length > 0) throw backupError(addresses.failures.join('; '))
  }
  await run.tell(lastLineOf(part))
}

function lastLineOf({ copy: { name, content }, isUntouched }: RestorePart): string {
  const title = stackTitle(name)
  if (content.services.length === 0)
    return `No service was started for ${title}: the backup has only its volumes. Deploy it to use them`
  const again = name === '' ? '' : `; --stack ${name} replaces it`
  return isUntouched
    ? `Running: ${title}, which was restored or deployed earlier and keeps its present data${again}`
    : `Restored ${title}`
}
