/** Checks what a restore has brought about, and says what the nodes report. */
import { failedAddress } from '../../../../manager/control/revision-outcome.ts'
import { hostnameIn } from '../../../../manager/store/cluster-volume-users.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { PlannedService, PlannedVolume } from '../../../api/generated/cluster-backups.ts'
import type { StackRevision, Volume } from '../../../api/generated/objects.ts'
import { isServerError } from '../../../api/swarm/address-report.ts'
import { isTaskDesired, stateOf } from '../../../api/swarm/task-state.ts'
import { counted, someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { dataEpoch } from '../../../api/swarm/volume/data-epoch.ts'
import { timeText } from '../../../api/swarm/volume/volume-state.ts'
import { shortId } from '../model.ts'
import { hasFailed, isRunning, type StackPart } from './plan-services.ts'
import type { RunContext } from './run-context.ts'
import { presentVolumes } from './stage-volumes.ts'

/** Covers a node's restart. */
const REPORT_WAIT_MS = 5 * 60_000
/** A service's labels can give its address any time to answer, and the other runs must get their turn. */
const ADDRESS_WAIT_MS = 10 * 60_000

export interface Observation {
  readonly lines: readonly string[]
  /** What differs from a complete restore. */
  readonly failures: readonly string[]
}

/** @param isUndoable a backup has what the restore replaced */
export async function observePart(
  run: RunContext,
  part: StackPart,
  services: readonly PlannedService[],
  isUndoable: boolean,
): Promise<Observation> {
  const rows = (): readonly (readonly [PlannedVolume, Volume | undefined])[] => {
    const present = presentVolumes(run.view, part.copy)
    return part.copy.volumes.flatMap((order, at) => (part.volumes[at] ? [[part.volumes[at], present.get(order)]] : []))
  }
  const isAwaited = ([row, volume]: readonly [PlannedVolume, Volume | undefined]): boolean =>
    row.step === 'restore' && volume !== undefined && isRestored(run, row, volume) && !isHeld(run, volume)
  await run.until(() => !rows().some(isAwaited), REPORT_WAIT_MS)
  const volumes = rows().map(([row, volume]) => observeVolume(run, row, volume, isUndoable))
  return {
    lines: [...volumes.flatMap(({ lines }) => lines), ...services.map(row => serviceLine(run.view, part, row))],
    failures: volumes.flatMap(({ failures }) => failures),
  }
}

/** Waits for the outcome of the stack's newest revision, if that depends on its addresses. */
export async function observeAddresses(run: RunContext, stack: string): Promise<Observation> {
  const newest = (): StackRevision | undefined => run.view.get('stack', stack)?.revisions.at(-1)
  const isOpen = (): boolean => newest()?.addressCheck !== undefined && newest()?.outcome?.state === 'running'
  if (!(await run.until(() => !isOpen(), ADDRESS_WAIT_MS)))
    return { lines: [], failures: [`its addresses have not answered yet; see "shoal stack history ${stack}"`] }
  const revision = newest()
  const fault = revision?.outcome?.state === 'failed' ? failedAddress(revision) : undefined
  if (fault !== undefined) {
    const { service, reason } = fault
    const text = service === '' ? reason : `${service} ${reason}; see "shoal service logs ${service}"`
    return { lines: [], failures: [`its data and services are in place, but ${text}`] }
  }
  // An error fails no revision if the address is not known to have answered better before.
  const erring = (revision?.addressCheck?.report?.addresses ?? []).filter(({ seen }) => isServerError(seen))
  const lines = erring.map(
    ({ service, seen }) => `Warning: ${service} answers ${seen?.status} through the HTTP ingress`,
  )
  return { lines: [...new Set(lines)], failures: [] }
}

/** Whether the volume's node has finished this run's restore of the planned data. */
function isRestored(run: RunContext, { snapshot, data }: PlannedVolume, volume: Volume): boolean {
  return volume.restoredFrom === (snapshot || data?.id) && volume.moveFailure === undefined && isNew(run, volume)
}

function isNew(run: RunContext, volume: Volume): boolean {
  return volume.id in run.stored.epochs && dataEpoch(volume) > (run.stored.epochs[volume.id] ?? 0)
}

/** Whether its node reports that the volume has the data of its record. */
function isHeld({ inventories }: RunContext, volume: Volume): boolean {
  const held = inventories.dataOf(volume.id).find(({ nodeId }) => nodeId === volume.nodeId)
  return held?.epoch === dataEpoch(volume) && volume.missing === undefined
}

function observeVolume(
  run: RunContext,
  row: PlannedVolume,
  volume: Volume | undefined,
  isUndoable: boolean,
): Observation {
  const { name, step, reason, snapshot, data } = row
  const failed = (text: string): Observation => ({ lines: [], failures: [`volume ${name} ${text}`] })
  const seen = (text: string): Observation => ({ lines: [`  volume ${name}: ${text}`], failures: [] })
  const node = run.view.get('node', volume?.nodeId ?? '')
  const host = node === undefined ? 'NODE' : hostnameIn(run.view, node.id)
  if (step === 'remove') return seen(`left out, since ${reason}`)
  if (step === 'wait')
    return failed(
      `has no data, so its services wait (${reason}); "shoal volume restore ${name}" takes another backup of it, ` +
        `and "shoal volume use ${name} --node ${host} --empty" starts them without`,
    )
  if (volume === undefined) return failed('was removed meanwhile')
  if (step === 'keep' && row.isLost)
    return failed(`still has its present data, since ${reason}; "shoal volume restore ${name}" takes another backup`)
  if (step === 'keep') return seen(`${host} has kept its data${reason && ` (${reason})`}`)
  if (!isRestored(run, row, volume))
    return failed(`was not restored: ${volume.moveFailure?.message ?? 'it has other data than planned'}`)
  if (!isHeld(run, volume)) return failed(`is not installed on ${host}: ${volume.missing ?? 'it has not reported'}`)
  const what =
    snapshot === '' ? `the data of ${data?.id}` : `snapshot ${shortId(snapshot)} of ${timeText(data?.atMs ?? 0)}`
  const former = new RegExp(String.raw`\.epoch-${run.stored.epochs[volume.id]}(?:-\d+)?$`)
  const [aside] = run.inventories
    .setAsideFrom(name)
    .filter(each => each.nodeId === volume.nodeId && former.test(each.name))
    .sort((a, b) => b.expiresAtMs - a.expiresAtMs)
  if (aside === undefined) return seen(`${host} has installed ${what}`)
  const undo = isUndoable
    ? ''
    : `. To undo that, scale its services to 0 and run: shoal volume use ${name} --node ${host} --source ${aside.name}`
  return seen(`${host} has installed ${what}; its former data is set aside as ${aside.name}${undo}`)
}

function serviceLine(view: StoreView, { copy }: StackPart, { name, step, notes }: PlannedService): string {
  const service = view.findByName('service', name)
  const tasks = view.tasksOfService(service?.id ?? '')
  const running = tasks.filter(isRunning)
  const state = (): string => {
    if (service === undefined) return 'removed'
    const hosts = someNames([...new Set(running.map(({ nodeId }) => hostnameIn(view, nodeId)))].sort())
    if (running.length > 0) return `${counted(running.length, 'task')} running on ${hosts}`
    if (step === 'wait') return `waits, since ${notes[0]}`
    if (hasFailed(copy, name)) return 'had failed, and was not run again'
    if (tasks.some(task => stateOf(task) === 'complete')) return 'complete'
    return tasks.some(isTaskDesired) ? 'not running' : 'has no tasks'
  }
  return `  service ${name}: ${state()}`
}
