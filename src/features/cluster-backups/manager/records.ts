/** What the store holds of the cluster's backups. */
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { resourceKind } from '../../../../manager/store/resource-kind.ts'
import { make } from '../../../api/codec/codec.ts'
import type { BackupOrder, BackupPlan, BackupResults, BackupRun } from '../../../api/generated/cluster-backups.ts'
import { ShoalError } from '../../../base/errors.ts'
import { isSameData } from '../../../base/same-data.ts'

const PLAN_NAME = 'cluster'
const OPEN_RUNS_MAX = 40
/** Further places, so that backups cannot crowd out a restore. */
const RESTORES_EXTRA = 4
/** Ended runs stay for the clients that follow them. */
const ENDED_RUNS_MAX = 20
/** So many of them are the latest restores, whose records an undo needs. */
const UNDOABLE_RUNS_MAX = 10
/** Someone waits for a restore, and a deployment for its backup. */
const URGENCY = ['restore', 'backup', 'test']

export const PLAN = resourceKind({ type: 'backup-plan', message: 'BackupPlan', countMax: 1, bytesMax: 16_384 })
export const RESULTS = resourceKind({
  type: 'backup-results',
  message: 'BackupResults',
  countMax: 2_000,
  bytesMax: 32_768,
})
export const RUN = resourceKind({ type: 'backup-run', message: 'BackupRun', countMax: 64, bytesMax: 2 ** 20 })

export function backupPlanOf(view: StoreView): BackupPlan | undefined {
  return PLAN.get(view, PLAN_NAME)?.value
}

/** @param plan undefined turns backups off */
export function putPlan(tx: StoreTx, plan: BackupPlan | undefined): void {
  if (plan !== undefined) return PLAN.put(tx, PLAN_NAME, plan)
  for (const kind of [PLAN, RESULTS]) for (const { name } of kind.list(tx)) kind.remove(tx, name)
}

export function updatePlan(tx: StoreTx, change: (plan: BackupPlan) => Partial<BackupPlan>): void {
  const plan = backupPlanOf(tx)
  if (plan !== undefined) putPlan(tx, { ...plan, ...change(plan) })
}

export function resultsOf(view: StoreView, stack: string): BackupResults {
  return RESULTS.get(view, resultsName(stack))?.value ?? make('BackupResults', { stack })
}

export function updateResults(tx: StoreTx, stack: string, change: Partial<BackupResults>): void {
  if (backupPlanOf(tx) !== undefined) RESULTS.put(tx, resultsName(stack), { ...resultsOf(tx, stack), ...change })
}

/** A stack's name is a label, and so may be empty or have characters that the name of a resource cannot. */
function resultsName(stack: string): string {
  return `s${stack.replace(/[^\w-]/g, '.').slice(0, 62)}s`
}

/** The runs that have not ended, the most urgent first. */
export function openRuns(view: StoreView): readonly BackupRun[] {
  const urgencyOf = ({ order }: BackupRun): number => URGENCY.indexOf(order?.action ?? '')
  return RUN.list(view)
    .map(({ value }) => value)
    .filter(({ endedAtMs }) => endedAtMs === 0)
    .sort((a, b) => urgencyOf(a) - urgencyOf(b) || a.startedAtMs - b.startedAtMs)
}

/**
 * The run that must end before this one may work. Backups of different stacks run side by side, a restore waits only
 * for an earlier one of its stack, and a test yields to every restore.
 * @param open as openRuns() returns them
 */
export function blockerOf(run: BackupRun, open: readonly BackupRun[]): BackupRun | undefined {
  const { action, stack } = orderOf(run)
  const ahead = open.slice(
    0,
    open.findIndex(({ id }) => id === run.id),
  )
  return ahead.find(other => {
    const order = orderOf(other)
    if (action === 'test') return order.action !== 'backup'
    if (order.action === 'backup') return order.stack === stack && other.savedId === ''
    return order.stack === stack || order.stack === '' || (action === 'restore' && stack === '')
  })
}

export function orderOf({ order }: BackupRun): BackupOrder {
  return order ?? make('BackupOrder', {})
}

/** Whether it is a restore that has saved a stack and then replaced it. Up to 0.4.0, runs had no choice or epochs. */
export function isUndoable({ savedId, restored, choice }: BackupRun): boolean {
  return savedId !== '' && restored.length > 0 && choice !== ''
}

export function isBeingRestored(view: StoreView, stack: string): boolean {
  return openRuns(view)
    .map(orderOf)
    .some(order => order.action === 'restore' && [stack, ''].includes(order.stack))
}

/** Queues a run. @returns its id, or that of an equal one */
export function queueRun(tx: StoreTx, id: string, order: BackupOrder, nowMs: number): string {
  const open = openRuns(tx)
  // A backup that has begun may lack the latest writes.
  const same = open.find(
    run => !run.isCancelled && isSameData(run.order, order) && (order.action !== 'backup' || blockerOf(run, open)),
  )
  if (same !== undefined) return same.id
  if (open.length >= OPEN_RUNS_MAX + (order.action === 'restore' ? RESTORES_EXTRA : 0))
    throw backupError(`${open.length} backups, tests and restores are open; try again later, or cancel some`)
  const ended = RUN.list(tx)
    .filter(({ value }) => value.endedAtMs > 0)
    .sort((a, b) => b.value.endedAtMs - a.value.endedAtMs)
  const undoable = ended.filter(({ value }) => isUndoable(value)).slice(0, UNDOABLE_RUNS_MAX)
  for (const { name } of [...new Set([...undoable, ...ended])].slice(ENDED_RUNS_MAX)) RUN.remove(tx, name)
  RUN.put(tx, id, { id, order, startedAtMs: nowMs })
  return id
}

/** Tells this cluster's backups from all others, including those of the cluster that it was restored from. */
export function seriesOf(view: StoreView): string {
  const { id = '', incarnations = [] } = view.cluster() ?? {}
  return [id, ...incarnations.slice(-1)].join('.')
}

/** Creates or replaces a secret with the settings of a repository. @param text undefined removes it */
export function putSettingsSecret(tx: StoreTx, name: string, text: string | undefined, id = ''): void {
  const old = tx.findByName('secret', name)
  if (old !== undefined) tx.remove('secret', old.id)
  if (text !== undefined)
    tx.create('secret', make('Secret', { id, spec: { annotations: { name }, data: Buffer.from(text) } }))
}

export function backupError(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'cluster-backup-failed', message)
}
