import type { StickyVolumeJson, StickyVolumeList, VolumeTransferJson } from '../../api/engine/sticky-volume-json.ts'
import type { Volume, VolumeTransfer } from '../../api/generated/objects.ts'
import { dataEpoch, epochName } from '../../api/swarm/volume/data-epoch.ts'
import { volumeName } from '../../api/swarm/volume/volume-labels.ts'
import type { ListVolumesResponse, TransferProgress, VolumeStatus } from '../../api/generated/volumes.ts'
import { isRestarting } from '../../api/swarm/volume/volume-state.ts'

type Attributes = Readonly<Record<string, string>>

export function stickyVolumesToJson(list: ListVolumesResponse): StickyVolumeList {
  // `loose` volumes would start empty on another node, `unused` ones have no record in the cluster, and `undecided`
  // ones wait for a user to choose their data.
  const { volumes, hostnames, loose, unused, undecided } = list
  return {
    Volumes: volumes
      .flatMap(status => (status.volume === undefined ? [] : volumeToJson(status.volume, status, hostnames)))
      .sort((a, b) => a.Name.localeCompare(b.Name) || a.Node.localeCompare(b.Node)),
    Loose: loose.map(({ service, name }) => ({ Service: service, Name: name })),
    Unused: unused
      .map(({ name, of, nodeId, expiresAtMs }) => ({
        Name: name,
        Of: of,
        Node: hostnames[nodeId] ?? nodeId,
        ...(expiresAtMs !== undefined && { Expires: expiresAtMs === 0 ? 'never' : time(expiresAtMs) }),
      }))
      .sort((a, b) => a.Name.localeCompare(b.Name) || a.Node.localeCompare(b.Node)),
    Undecided: undecided.map(({ name, problem }) => ({ Name: name, Problem: problem })),
  }
}

/** The action and attributes of an event, if the change is one that an operator wants to hear of. */
export function volumeEvent(
  volume: Volume,
  old: Volume,
): { readonly action: string; readonly attributes: Attributes } | undefined {
  const event = (action: string, reason?: string) => ({
    action,
    attributes: { name: volumeName(volume), 'node.name': volume.hostname, ...(reason && { reason }) },
  })
  const { moveFailure, copyFailure, missing } = volume
  // A move or a take-over starts a new epoch of the data, and `origin` describes how it began.
  if (volume.epochAtMs !== old.epochAtMs) return event(old.move === undefined ? 'take-over' : 'move', volume.origin)
  if (moveFailure !== undefined && moveFailure.transferId !== old.moveFailure?.transferId)
    return event('move-failed', moveFailure.message)
  if (copyFailure !== undefined && copyFailure.transferId !== (old.copyFailure?.transferId ?? ''))
    return event('copy-failed', copyFailure.message)
  const { last, failure } = volume.backups ?? {}
  if (last !== undefined && last.jobId !== old.backups?.last?.jobId) return event('backup', last.warning)
  if (failure !== undefined && failure.transferId !== old.backups?.failure?.transferId)
    return event('backup-failed', failure.message)
  if (missing !== undefined && old.missing === undefined) return event('missing', missing)
  return undefined
}

function volumeToJson(volume: Volume, status: VolumeStatus, hostnames: Attributes): StickyVolumeJson {
  const { move, copying, moveFailure: failure, origin, stuck, failover } = volume
  const transfer = (each: VolumeTransfer): VolumeTransferJson => ({
    ID: each.id,
    To: hostnames[each.toNodeId] ?? each.toNodeId,
    Phase: each.phase,
    StartedAt: time(each.startedAtMs),
    ...(status.progress !== undefined && { Progress: progressToJson(status.progress) }),
  })
  return {
    ID: volume.id,
    Name: volumeName(volume),
    Node: hostnames[volume.nodeId] ?? volume.hostname,
    NodeID: volume.nodeId,
    State: status.state,
    Epoch: dataEpoch(volume),
    ...(volume.isSecondary === true && { Secondary: true }),
    ...(volume.source !== undefined && { Source: volume.source }),
    Services: status.services,
    Labels: volume.spec?.annotations?.labels ?? {},
    Copies: volume.copies
      .toSorted((a, b) => b.atMs - a.atMs)
      .map(({ nodeId, atMs, bytes }) => ({ Node: hostnames[nodeId] ?? nodeId, Time: time(atMs), Bytes: bytes })),
    ...(move !== undefined && { Move: transfer(move) }),
    ...(copying !== undefined && { Copying: transfer(copying) }),
    ...(failure && { MoveFailure: { ID: failure.transferId, Message: failure.message, Time: time(failure.atMs) } }),
    ...(origin !== '' && { Origin: { Message: origin, Time: time(volume.epochAtMs), PauseMs: volume.pauseMs } }),
    ...(failover && {
      Failover: {
        Time: time(failover.atMs),
        ...(failover.copyAtMs > 0 && { CopyTime: time(failover.copyAtMs) }),
        From: failover.hostname,
        SetAsideAs: epochName(volumeName(volume), failover.epoch),
      },
    }),
    ...(stuck !== undefined && { Stuck: stuck }),
    ...(status.installing === true && { Installing: true }),
    ...(isRestarting(volume) && { Restarting: true }),
    ...(status.problem !== '' && { Problem: status.problem }),
  }
}

function progressToJson(progress: TransferProgress): NonNullable<VolumeTransferJson['Progress']> {
  const { pass, bytes, totalBytes, bytesPerSecond } = progress
  return { Pass: pass, Bytes: bytes, TotalBytes: totalBytes, BytesPerSecond: bytesPerSecond }
}

function time(ms: number): string {
  return new Date(ms).toISOString()
}
