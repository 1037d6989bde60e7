import type { StickyVolumeJson } from '../../../api/engine/sticky-volume-json.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print, type CliContext } from '../../../cli/cli-context.ts'
import { LiveLines } from '../../../cli/output/live-lines.ts'
import { transferText } from './format-volumes.ts'

const POLL_MS = 200
/** Interval between progress updates when stdout is not a terminal, where each update prints a new line. */
const LOG_INTERVAL_MS = 5_000
/** How long failed status requests are retried. A move continues while the managers elect a leader. */
const OUTAGE_TIMEOUT_MS = 60_000
/** How long to wait for a node to put data in place. That is quick, unless a container still uses the old data. */
const INSTALL_TIMEOUT_MS = 60_000
const RESTART_TIMEOUT_MS = 30_000

/** Polls the selected volumes and prints their progress until `isOver`. @returns the final state of the volumes */
async function showProgressUntil(
  context: CliContext,
  isSelected: (volume: StickyVolumeJson) => boolean,
  isOver: (volumes: readonly StickyVolumeJson[]) => boolean,
): Promise<readonly StickyVolumeJson[]> {
  const { clock, signal, stdout } = context
  const lines = new LiveLines(context, false)
  let shown = { phases: '', atMs: 0 }
  for (let respondedMs = clock.monotonicMs(); ; await clock.sleep(POLL_MS, signal)) {
    const list = await context
      .api()
      .json('GET', '/shoal/volumes', { signal })
      .catch((error: unknown) => {
        if (signal.aborted || clock.monotonicMs() - respondedMs > OUTAGE_TIMEOUT_MS) throw error
      })
    if (list === undefined) continue
    respondedMs = clock.monotonicMs()
    const volumes = list.Volumes.filter(isSelected)
    if (isOver(volumes)) {
      lines.show([])
      return volumes
    }
    const phases = volumes.map(({ Move }) => `${Move?.ID} ${Move?.Phase} ${Move?.Progress?.Pass}`).join()
    if (stdout.isTTY !== true && phases === shown.phases && respondedMs - shown.atMs < LOG_INTERVAL_MS) continue
    shown = { phases, atMs: respondedMs }
    lines.show(
      volumes.flatMap(({ Name, Move, MoveFailure }) => {
        if (Move !== undefined) return `${Name}: ${transferText(Move)}`
        return MoveFailure === undefined ? [] : `${Name}: failed, and will be tried again: ${MoveFailure.Message}`
      }),
    )
  }
}

/**
 * Waits until the nodes have put moved or restored data in place, so that the user's next command finds it.
 * @returns whether they have
 */
export async function awaitDataInPlace(
  context: CliContext,
  isSelected: (volume: StickyVolumeJson) => boolean,
): Promise<boolean> {
  const endMs = context.clock.monotonicMs() + INSTALL_TIMEOUT_MS
  const isInstalling = (volume: StickyVolumeJson): boolean => volume.Installing === true
  const isOver = (volumes: readonly StickyVolumeJson[]): boolean =>
    !volumes.some(isInstalling) || context.clock.monotonicMs() > endMs
  const awaited = (await showProgressUntil(context, isSelected, isOver)).filter(isAwaitingNode)
  for (const { Name, Node } of awaited)
    context.stderr.write(`Warning: node ${Node} has not yet put the data of ${Name} in place; tasks wait for it\n`)
  return awaited.length === 0
}

/** Whether the volume's node has yet to report its data in place, or is down and cannot. */
function isAwaitingNode({ Installing, State }: StickyVolumeJson): boolean {
  return Installing === true || State === 'away'
}

/** Waits a while for the tasks of moved volumes, since their pause ends only when they run again. */
async function awaitRestart(context: CliContext, ids: readonly string[]): Promise<readonly StickyVolumeJson[]> {
  const endMs = context.clock.monotonicMs() + RESTART_TIMEOUT_MS
  return showProgressUntil(
    context,
    matchesAnyId(ids),
    volumes => !volumes.some(({ Restarting }) => Restarting) || context.clock.monotonicMs() > endMs,
  )
}

/** Waits for the move of these volumes to finish. @throws ShoalError `volume-transfer-failed` */
export async function awaitMove(context: CliContext, begun: readonly StickyVolumeJson[]): Promise<void> {
  const moveId = begun[0]?.Move?.ID
  const ended = await showProgressUntil(context, matchesAnyId(begun.map(({ ID }) => ID)), volumes =>
    volumes.every(({ Move }) => Move?.ID !== moveId),
  )
  refuseRemoved(begun, ended)
  const stayed = ended.find(({ ID, Epoch }) => Epoch === begun.find(each => each.ID === ID)?.Epoch)
  if (stayed === undefined) return awaitArrival(context, begun)
  const why = stayed.MoveFailure?.Message ?? 'the move was ended'
  throw transferError(`volume ${stayed.Name} stays as it was on node ${stayed.Node}: ${why}`)
}

/** Waits for volumes that have just got a new node, and prints where they are. */
export async function awaitArrival(context: CliContext, volumes: readonly StickyVolumeJson[]): Promise<void> {
  const ids = volumes.map(({ ID }) => ID)
  await awaitDataInPlace(context, matchesAnyId(ids))
  print(context, (await awaitRestart(context, ids)).map(moveResultText).join('\n'))
}

/**
 * Waits until the node has switched to the data selected with `volume use`.
 * @throws ShoalError `volume-transfer-failed`
 */
export async function awaitDataSwitch(context: CliContext, chosen: readonly StickyVolumeJson[]): Promise<void> {
  const isOver = ({ Source, State }: StickyVolumeJson): boolean => Source === undefined || State !== 'here'
  // The record gets a new id if the node reports an earlier `volume rm` only now.
  const isChosen = ({ Name, NodeID }: StickyVolumeJson): boolean =>
    chosen.some(each => each.Name === Name && each.NodeID === NodeID)
  const ended = await showProgressUntil(context, isChosen, volumes => volumes.every(isOver))
  refuseRemoved(chosen, ended)
  const failed = ended.find(({ Source }) => Source !== undefined)
  if (failed !== undefined) throw transferError(failed.Problem ?? `volume ${failed.Name} is ${failed.State}`)
  print(context, ended.map(moveResultText).join('\n'))
}

/**
 * Waits until the volumes of services have left a drained node.
 * @throws ShoalError `volume-transfer-failed` if some cannot
 */
export async function awaitVolumesDrained(context: CliContext, nodeId: string): Promise<void> {
  const { Volumes } = await context.api().get('/shoal/volumes')
  const ids = Volumes.filter(({ NodeID, Services }) => NodeID === nodeId && Services.length > 0).map(({ ID }) => ID)
  const isSettled = ({ NodeID, Stuck, State, Services }: StickyVolumeJson): boolean =>
    NodeID !== nodeId || Stuck !== undefined || State === 'away' || State === 'lost' || Services.length === 0
  const ended = await showProgressUntil(context, matchesAnyId(ids), volumes => volumes.every(isSettled))
  await awaitDataInPlace(context, matchesAnyId(ids))
  print(
    context,
    (await awaitRestart(context, ids))
      .filter(({ NodeID }) => NodeID !== nodeId)
      .map(moveResultText)
      .join('\n'),
  )
  const idle = Volumes.filter(({ NodeID, Services }) => NodeID === nodeId && Services.length === 0).map(
    each => each.Name,
  )
  if (idle.length > 0)
    print(context, `These volumes have no service, and stay on the node unless you move them: ${idle.join(', ')}`)
  const left = ended.flatMap(({ NodeID, Problem }) => (NodeID === nodeId ? (Problem ?? []) : []))
  if (left.length > 0) throw transferError(`the node is drained, but not empty: ${left.join('; ')}`)
}

/** @throws ShoalError `volume-transfer-failed` if none of the awaited volumes is left */
function refuseRemoved([first]: readonly StickyVolumeJson[], left: readonly StickyVolumeJson[]): void {
  if (first === undefined || left.length > 0) return
  throw transferError(`volume ${first.Name} was removed meanwhile; \`shoal volume status\` lists what there is`)
}

function matchesAnyId(ids: readonly string[]): (volume: StickyVolumeJson) => boolean {
  return ({ ID }) => ids.includes(ID)
}

export function moveResultText(volume: StickyVolumeJson): string {
  const { Name, Node, Origin, Restarting } = volume
  const pause = Origin?.PauseMs ? `; its tasks were stopped for ${(Origin.PauseMs / 1000).toFixed(1)} s` : ''
  const end = Restarting ? '; its tasks are still starting' : pause
  const place = isAwaitingNode(volume) ? `${Name} waits for node ${Node}` : `${Name} is on node ${Node}`
  return `${place}${Origin === undefined ? '' : `: ${Origin.Message}`}${end}`
}

function transferError(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'volume-transfer-failed', message)
}
