import type { Node, Volume, VolumeCopy } from '../../generated/objects.ts'
import type { VolumeState } from '../../generated/volumes.ts'
import { namesMissingDisk } from '../../engine/missing-disk.ts'
import { volumeName } from './volume-labels.ts'

/** Whether a move has stopped the volume's tasks, or is stopping them: none may start. */
export function isCuttingOver({ move }: Volume): boolean {
  return move !== undefined && move.phase !== 'copying'
}

/**
 * Whether no task may mount the volume now: its tasks are stopped for a move, or it has no data yet and is being
 * restored.
 */
export function isClosedToTasks(volume: Volume): boolean {
  return isCuttingOver(volume) || (volume.move !== undefined && !volume.hasData)
}

/** @param node the volume's node; undefined if it was removed */
export function volumeState(volume: Volume, node: Node | undefined): VolumeState {
  if (volume.move !== undefined) return 'moving'
  if (node === undefined || volume.missing !== undefined) return 'lost'
  return node.status?.state === 'down' ? 'away' : 'here'
}

export function newestCopy({ copies }: Volume): VolumeCopy | undefined {
  return copies.toSorted((a, b) => b.atMs - a.atMs)[0]
}

/** A time in messages: UTC, since managers and readers are in different zones. */
export function timeText(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`
}

/**
 * Why no task can have the volume now, and what a user can do about it; undefined if one can.
 * @param isOneOfSeveral other nodes have a volume of the same name, so commands must name the node
 */
export function whyUnavailable(volume: Volume, node: Node | undefined, isOneOfSeveral: boolean): string | undefined {
  const name = volumeName(volume)
  const host = node?.description?.hostname ?? volume.hostname
  if (isClosedToTasks(volume))
    return `volume ${name} is being ${volume.move?.isRestore === true ? 'restored' : 'moved'}`
  const command = `shoal volume move ${name}${isOneOfSeveral ? ` --from ${host}` : ''}`
  const copy = newestCopy(volume)
  const remedy =
    copy === undefined
      ? `it has no copy: restore a backup, or start without the data by \`${command} --empty\``
      : `\`${command} --from-copy\` starts it from the copy of ${timeText(copy.atMs)}`
  const instead = remedy.replace('it has no copy: ', '')
  const where = `data of volume ${name} is on node ${host}`
  if (node === undefined)
    return (
      `data of volume ${name} was on node ${host}, which was removed; ` +
      `join that host again if its disk is intact, or ${instead}`
    )
  if (volume.missing !== undefined) {
    const wait = `it waits for the disk${copy === undefined ? '' : `, or ${remedy}`}`
    const next = namesMissingDisk(volume.missing) ? wait : remedy
    return `data of volume ${name} is missing on node ${host}: ${volume.missing}; ${next}`
  }
  if (node.status?.state === 'down') {
    const since = node.downSinceMs === 0 ? '' : ` since ${timeText(node.downSinceMs)}`
    return `${where}, which has been down${since}; it waits for the node, or ${instead}`
  }
  if (node.spec?.availability !== 'drain') return undefined
  if (volume.move !== undefined) return `volume ${name} is being moved`
  const why = volume.stuck ?? volume.moveFailure?.message
  return `${where}, which is drained${why === undefined ? '' : `, and cannot be moved: ${why}`}`
}

/** Parses the text of whyUnavailable() in a task's error. `hostname` is the down or drained node that has the data. */
export function unavailableVolumeIn(error: string): { readonly isInTransfer: boolean; readonly hostname?: string } {
  return {
    isInTransfer: /is being (?:moved|restored)/.test(error),
    hostname: /is on node (\S+), which/.exec(error)?.[1],
  }
}

/** Whether a move has committed, and its tasks have yet to run again. */
export function isRestarting({ stoppedAtMs, epochAtMs, move }: Volume): boolean {
  return move === undefined && stoppedAtMs > 0 && stoppedAtMs <= epochAtMs
}

/**
 * The newest checkpoint (set at each copy and backup) that the volume's node has reported; a disk with an older one was
 * reverted to an earlier state. 0 if it predates the data's current epoch, since a leader running 0.3.0 does not clear
 * it.
 */
export function requiredCheckpointMs({ checkpointMs = 0, epochAtMs }: Volume): number {
  return checkpointMs > epochAtMs ? checkpointMs : 0
}

/** The volume without the secret keys of its running move and copy, which only the source and target nodes may know. */
export function withoutKeys(volume: Volume): Volume {
  const { move, copying } = volume
  return {
    ...volume,
    ...(move !== undefined && { move: { ...move, key: '' } }),
    ...(copying !== undefined && { copying: { ...copying, key: '' } }),
  }
}
