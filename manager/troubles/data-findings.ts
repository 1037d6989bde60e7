/** Detects data that the cluster has lost, or is about to delete. */
import type { Volume, VolumeFailover } from '../../src/api/generated/objects.ts'
import type { NodeReport } from '../../src/api/generated/troubles.ts'
import { namesMissingDisk } from '../../src/api/engine/missing-disk.ts'
import { counted, safeError, someNames, troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { epochName } from '../../src/api/swarm/volume/data-epoch.ts'
import { volumeName } from '../../src/api/swarm/volume/volume-labels.ts'
import { timeText, volumeState, whyUnavailable } from '../../src/api/swarm/volume/volume-state.ts'
import { humanDuration } from '../../src/base/duration.ts'
import { binarySize } from '../../src/base/human-size.ts'
import type { SetAside, VolumeInventories } from '../store/volume-inventories.ts'
import { withReachableCopies } from '../store/volume-records.ts'
import { EVENT_RETENTION_MS, HOUR_MS, nodeSubject, SECOND_MS, type Finding, type DetectionContext } from './finding.ts'
import { hasDataInUse, volumeSubject } from './volume-findings.ts'

/** How long in advance users are warned that the data left behind by a volume failover will be deleted. */
const REMINDER_MS = 48 * HOUR_MS

export function dataFindings(
  context: DetectionContext,
  inventories: VolumeInventories,
  reports: ReadonlyMap<string, NodeReport>,
): readonly Finding[] {
  const ofVolumes = context.view.list('volume').flatMap(volume => {
    const { failover } = volume
    if (failover === undefined) return lostVolumeFindings(context, volume)
    const name = epochName(volumeName(volume), failover.epoch)
    const kept = inventories
      .setAsideFrom(volumeName(volume))
      .findLast(each => each.nodeId === failover.nodeId && `${each.name}-`.startsWith(`${name}-`))
    const oldDataText = describeOldData(context, failover, kept ?? name)
    return [
      ...lostVolumeFindings(context, volume),
      ...failoverFindings(context, volume, failover, oldDataText),
      ...expiringDataFindings(context, volume, failover, kept),
    ]
  })
  return [
    ...ofVolumes,
    ...context.view.list('volume').flatMap(volume => conflictFindings(context, volume)),
    ...[...reports].flatMap(([nodeId, report]) => deletedDataFindings(context, nodeId, report)),
  ]
}

/**
 * Says where the volume's data from before the failover is kept.
 * @param kept the data that was left behind, or its future name while the node has not reported it
 */
function describeOldData(
  { view }: DetectionContext,
  { nodeId, hostname }: VolumeFailover,
  kept: SetAside | string,
): string {
  if (typeof kept !== 'string') {
    const until = kept.expiresAtMs === 0 ? '' : ` until ${timeText(kept.expiresAtMs)}`
    return `The old data is kept on ${hostname} as the volume ${kept.name}${until}.`
  }
  return view.get('node', nodeId)?.status?.state === 'down'
    ? `When ${hostname} is back, its data is kept there as the volume ${kept} for 7 days, and then deleted.`
    : `No node reports the old data at present.`
}

function rescueText(volume: Volume, { hostname }: VolumeFailover): string {
  return (
    `"shoal volume status ${volumeName(volume)}" lists the old data. ` +
    `Mount it in a container on ${hostname}, and copy what you need before it expires.`
  )
}

function failoverFindings(
  { nowMs }: DetectionContext,
  volume: Volume,
  failover: VolumeFailover,
  oldDataText: string,
): readonly Finding[] {
  const { atMs, copyAtMs, hostname } = failover
  if (nowMs > atMs + EVENT_RETENTION_MS) return []
  const subject = volumeSubject(volume)
  const loss =
    copyAtMs === 0
      ? {
          title: `Volume ${subject.name} was started empty`,
          cause: `It lacks all the data that it had on ${hostname}.`,
        }
      : {
          title: `Volume ${subject.name} failed over and lost its latest writes`,
          figure: `its copy was ${humanDuration(atMs - copyAtMs).toLowerCase()} old`,
          cause:
            `It continues from the copy of ${timeText(copyAtMs)}, ` +
            `without what was written on ${hostname} after that.`,
        }
  return [
    {
      ...loss,
      kind: 'volume-failover',
      key: `${volume.id}@${atMs}`,
      subject,
      sinceMs: atMs,
      holdMs: 0,
      isEvent: true,
      isCritical: true,
      cause: `${loss.cause} ${oldDataText}`,
      remedy: rescueText(volume, failover),
    },
  ]
}

function expiringDataFindings(
  { nowMs }: DetectionContext,
  volume: Volume,
  failover: VolumeFailover,
  kept: SetAside | undefined,
): readonly Finding[] {
  if (kept === undefined || kept.expiresAtMs === 0 || nowMs < kept.expiresAtMs - REMINDER_MS) return []
  const subject = volumeSubject(volume)
  return [
    {
      kind: 'data-expiring',
      key: `${volume.id}@${failover.atMs}`,
      subject,
      sinceMs: kept.expiresAtMs - REMINDER_MS,
      isEvent: true,
      title: `The old data of volume ${subject.name} will be deleted at ${timeText(kept.expiresAtMs)}`,
      cause:
        `The volume ${kept.name} on ${failover.hostname} has the writes ` +
        `that the failover of ${timeText(failover.atMs)} left behind.`,
      remedy: `${rescueText(volume, failover)} If you need none of it: "shoal volume rm ${kept.name}" on that node.`,
    },
  ]
}

/**
 * Reports a volume whose node was removed or no longer has the data. This needs its own check, because a service that
 * is scaled to 0 shows no symptom.
 */
function lostVolumeFindings({ view }: DetectionContext, volume: Volume): readonly Finding[] {
  const node = view.get('node', volume.nodeId)
  if (volumeState(volume, node) !== 'lost' || !hasDataInUse(view, volume)) return []
  const subject = volumeSubject(volume)
  const why = whyUnavailable(withReachableCopies(view, volume), node, view.volumesNamed(subject.name).length > 1) ?? ''
  return [
    {
      kind: 'volume-lost',
      key: volume.id,
      subject,
      graceMs: 15 * SECOND_MS,
      tellAfterMs: 30 * SECOND_MS,
      isCritical: true,
      ...(namesMissingDisk(why) && {
        causedBy: [troubleId('disk-missing', volume.nodeId)],
        effect: 'Volumes that wait',
      }),
      title: `The data of volume ${subject.name} is missing`,
      // Name the services here: the alert may be sent before they have troubles of their own.
      cause: `Used by ${someNames(volume.users.map(({ service }) => service))}: ${safeError(why)}`,
      remedy: `See "shoal volume status ${subject.name}". Bring the data back, or continue from a copy or a backup.`,
    },
  ]
}

function conflictFindings({ nowMs }: DetectionContext, volume: Volume): readonly Finding[] {
  const { conflict } = volume.history ?? {}
  if (conflict === undefined || nowMs > conflict.atMs + EVENT_RETENTION_MS) return []
  const subject = volumeSubject(volume)
  return [
    {
      kind: 'volume-conflict',
      key: `${volume.id}@${conflict.epoch}`,
      subject,
      sinceMs: conflict.atMs,
      holdMs: 0,
      isEvent: true,
      title: `Node ${conflict.hostname} has joined with other data of volume ${subject.name}`,
      cause:
        `That data was written on the other side of a cluster restore. ` +
        `Services keep the data on ${volume.hostname}.`,
      remedy: `"shoal volume status ${subject.name}" lists the other data. Copy what you need within a week.`,
    },
  ]
}

function deletedDataFindings(
  { view }: DetectionContext,
  nodeId: string,
  { deleted: data }: NodeReport,
): readonly Finding[] {
  const node = view.get('node', nodeId)
  if (node === undefined || data === undefined) return []
  const subject = nodeSubject(node)
  const losses = [
    ...(data.logBytes > 0 ? [`${binarySize(data.logBytes, 3)} of logs of removed tasks`] : []),
    ...(data.pushedImages > 0 ? [`${counted(data.pushedImages, 'earlier version')} of pushed images`] : []),
  ]
  return [
    {
      kind: 'data-deleted',
      key: `${nodeId}@${data.atMs}`,
      subject,
      sinceMs: data.atMs,
      isEvent: true,
      title: `Node ${subject.name} deleted data to free its disk`,
      cause: `Cleaning deleted ${losses.join(' and ')}, which cannot be restored.`,
      remedy: `Free or add space on ${subject.name}. There, "shoal system df" shows Shoal's share, "du -xh" the rest.`,
    },
  ]
}
