/** Proves a backup: reads a share of the repository, and starts each stack from it under another name. */
import { removeStack } from '../../../../manager/stack/remove-stack.ts'
import { resolveImage } from '../../../../manager/store/image-catalog.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import { liveTasksOf } from '../../../../manager/store/groups/volume-group.ts'
import { make } from '../../../api/codec/codec.ts'
import type { BackupResults } from '../../../api/generated/cluster-backups.ts'
import type { Service, Volume } from '../../../api/generated/objects.ts'
import { stateOf } from '../../../api/swarm/task-state.ts'
import { counted } from '../../../api/swarm/trouble/new-trouble.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { timeText } from '../../../api/swarm/volume/volume-state.ts'
import { humanSize } from '../../../base/human-size.ts'
import { shortId, stackTitle, testStackName, testStackOf } from '../model.ts'
import { servicesByStack, unpinnedImages } from './coverage.ts'
import { imageFailures, pushedDigestsOf } from './create-backup.ts'
import { downloadImages, importImages } from './import-state.ts'
import { isFinished, testCopy } from './isolate.ts'
import { chooseEntry, openManifest, type OpenBackup } from './manifest.ts'
import { NodeMap } from './node-map.ts'
import { backupError, backupPlanOf, RESULTS, resultsOf, updatePlan, updateResults } from './records.ts'
import { RunContext } from './run-context.ts'
import { awaitCopy, copyOfStack, servicesOfCopy, startCopy, type StackCopy } from './stack-copy.ts'
import { awaitCutover, placeVolumes, releaseVolumes, stageVolumes } from './stage-volumes.ts'

/** Tests read the shares in turn. */
const SHARES = 8
/**
 * A volume counts as emptied below this share of its earlier size. One under a megabyte counts only without any data.
 */
const EMPTIED = { share: 0.25, bytesMin: 2 ** 20 }
const STOP_WAIT_MS = 120_000

export async function runTest(run: RunContext): Promise<void> {
  const failed: string[] = []
  await removeTests(run)
  const error = await run.attempt(async () => {
    const backup = await checkRepository(run)
    for (const stack of run.order.stack === '' ? servicesByStack(backup.saved).keys() : [run.order.stack])
      if (!(await testStack(run, backup, stack))) failed.push(stackTitle(stack))
  })
  const testFailure = error === '' ? undefined : make('VolumeFailure', { message: error, atMs: run.nowMs })
  await run.update(tx => {
    const isFailing = error !== '' || RESULTS.list(tx).some(({ value }) => value.testError !== '')
    updatePlan(tx, ({ tests, testsFailSinceMs }) => ({
      testFailure,
      // A damaged share is read again, or the next test would pass without a repair.
      tests: tests + Number(error === ''),
      testsFailSinceMs: isFailing ? testsFailSinceMs || run.nowMs : 0,
    }))
  })
  if (error !== '' || failed.length > 0) throw backupError(error || `the test has failed for ${failed.join(', ')}`)
}

async function checkRepository(run: RunContext): Promise<OpenBackup> {
  await run.onceAlone(locked => {
    run.progress = 'Checking the repository'
    return locked.ask('check', { share: `${((backupPlanOf(run.view)?.tests ?? 0) % SHARES) + 1}/${SHARES}` })
  })
  const repository = run.repository()
  const entry = chooseEntry(run.view, (await repository.ask('list')).entries, run.order)
  await run.tell(`Testing backup ${shortId(entry.id)} of ${timeText(entry.atMs)}`)
  return openManifest(repository, entry)
}

/** @returns false if the stack has failed */
async function testStack(run: RunContext, backup: OpenBackup, stack: string): Promise<boolean> {
  const nodes = new NodeMap(backup.saved, run.view)
  const copy = testCopy(copyOfStack(backup, stack, nodes), testStackName(run.createId()))
  const services = servicesByStack(backup.saved).get(stack) ?? []
  const failure = await run.attempt(async () => {
    if (!run.order.acceptsSizes) checkSizes(copy, resultsOf(run.view, stack))
    run.progress = `Reading the images of ${stackTitle(stack)}`
    await checkImages(backup, services)
    run.progress = `Reading the volumes of ${stackTitle(stack)}`
    const targets = await run.update((tx, nextId) => placeVolumes(tx, copy, nodes, nextId))
    await stageVolumes(run, backup, targets)
    run.progress = `Starting a copy of ${stackTitle(stack)}`
    await run.update((tx, nextId) => {
      releaseVolumes(tx, targets, run.nowMs)
      importImages(tx, run, backup.saved, pushedDigestsOf(backup.saved, services))
      startCopy(tx, copy, nextId, run.nowMs)
    })
    await awaitCutover(run, targets)
    await awaitCopy(run, copy)
  })
  const started = countStarted(run.view, copy)
  await removeTests(run)
  const testError = failure.replaceAll(`${copy.name}_`, stack && `${stack}_`)
  const passed = {
    testedId: backup.entry.id,
    sizes: Object.fromEntries(copy.volumes.map(({ saved }) => [saved.id, saved.bytes])),
  }
  await run.update(tx =>
    updateResults(tx, stack, {
      // A test that has started nothing does not count, or the status would show it as passed.
      testAtMs: testError === '' && started === 0 ? 0 : run.nowMs,
      testError,
      skipped: copy.skipped,
      ...(testError === '' && passed),
    }),
  )
  const volumes = counted(copy.volumes.length, 'volume')
  const outcome =
    started === 0
      ? `not tested: no service was started (${volumes} read)`
      : `passed (${counted(started, 'service')}, ${volumes})`
  await run.tell(
    `${stackTitle(stack)}: ${testError === '' ? outcome : `failed: ${testError}`}`,
    ...copy.volumes.flatMap(({ source, saved }) =>
      saved.error && saved.snapshot ? `  from an earlier backup: volume ${source}` : [],
    ),
    ...copy.skipped.map(service => `  not started: ${service}`),
    ...unpinnedImages(backup.saved, services).map(what => `  not in the backup: ${what}`),
  )
  return testError === ''
}

/** The services that have run a task. A job that had finished brings its tasks from the backup, and runs none. */
function countStarted(view: StoreView, copy: StackCopy): number {
  return servicesOfCopy(view, copy).filter(
    service =>
      !isFinished(copy, service.spec) &&
      view.tasksOfService(service.id).some(task => ['running', 'complete'].includes(stateOf(task))),
  ).length
}

/** An empty database is healthy too. */
function checkSizes({ volumes }: StackCopy, { sizes }: BackupResults): void {
  for (const {
    source,
    saved: { id, bytes, snapshot },
  } of volumes) {
    const before = sizes[id] ?? 0
    if (snapshot !== '' && bytes < before * EMPTIED.share && (bytes === 0 || before >= EMPTIED.bytesMin))
      throw backupError(
        `volume ${source} has shrunk from ${humanSize(before, 3)} to ${humanSize(bytes, 3)}; ` +
          'if that is intended, test with --accept-sizes',
      )
  }
}

/** The nodes have the images already, so starting the services would not show that new hosts can get them. */
async function checkImages(backup: OpenBackup, services: readonly Service[]): Promise<void> {
  const [lost] = imageFailures(
    backup.saved,
    services,
    await downloadImages(backup, pushedDigestsOf(backup.saved, services)),
  )
  if (lost !== undefined) throw backupError(lost)
  const logins = new Map(
    services.flatMap(({ spec }) => spec?.task?.container ?? []).map(({ image, registryAuth }) => [image, registryAuth]),
  )
  for (const [image, registryAuth] of logins)
    if (image.includes('@') && resolveImage(backup.saved, image) === undefined)
      await backup.repository.ask('probe', { image, registryAuth })
}

/** Removes the stacks and volume records of tests. The nodes then delete the data. */
export async function removeTests(run: RunContext): Promise<void> {
  const volumes = (view: StoreView): readonly Volume[] =>
    view.list('volume').filter(volume => testStackOf(volumeName(volume)))
  await run.update(tx => {
    const objects = (['service', 'network', 'secret', 'config'] as const).flatMap(kind => tx.list(kind).map(nameOf))
    for (const stack of new Set(objects.flatMap(name => testStackOf(name) ?? []))) removeStack(tx, stack)
  })
  await run.until(view => volumes(view).every(volume => liveTasksOf(view, [volume]).length === 0), STOP_WAIT_MS)
  await run.update(tx => volumes(tx).forEach(({ id }) => tx.remove('volume', id)))
}
