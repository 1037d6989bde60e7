import type { ContainerSummary } from '../../api/engine/engine-json.ts'
import { humanDuration } from '../../base/duration.ts'
import { humanSize } from '../../base/human-size.ts'
import { shortId, truncate } from './human.ts'
import { Labels } from './labels.ts'
import type { Listing } from './list.ts'
import { portsText } from './port-text.ts'
import { timeText } from './time-text.ts'

const COMMAND_LENGTH = 20
const MOUNT_LENGTH = 15

/** A container as `shoal ps` shows it. */
export type ContainerRow = Readonly<
  Record<
    | 'ID'
    | 'Image'
    | 'Command'
    | 'CreatedAt'
    | 'RunningFor'
    | 'State'
    | 'Status'
    | 'Ports'
    | 'Names'
    | 'Size'
    | 'HealthStatus'
    | 'LocalVolumes'
    | 'Mounts'
    | 'Networks',
    string
  >
> & { readonly Labels: Labels }

/** Containers as rows. @param options.noTrunc whole ids and commands; `hasSize`: a column of sizes */
export function listContainers(
  containers: readonly ContainerSummary[],
  nowMs: number,
  options: { readonly noTrunc: boolean; readonly hasSize?: boolean },
): Listing<ContainerRow> {
  return {
    columns: [
      ['CONTAINER ID', 'ID'],
      ['IMAGE', 'Image'],
      ['COMMAND', 'Command'],
      ['CREATED', 'RunningFor'],
      ['STATUS', 'Status'],
      ['PORTS', 'Ports'],
      ['NAMES', 'Names'],
      ...(options.hasSize === true ? ([['SIZE', 'Size']] as const) : []),
    ],
    rows: containers.map(container => toRow(container, nowMs, options.noTrunc)),
  }
}

function toRow(container: ContainerSummary, nowMs: number, noTrunc: boolean): ContainerRow {
  const { Id: id = '', Command: command = '', Created: createdSeconds = 0 } = container
  const ageMs = nowMs - createdSeconds * 1000
  const mounts = container.Mounts ?? []
  return {
    ID: noTrunc ? id : shortId(id),
    Image: container.Image ?? '',
    Command: JSON.stringify(noTrunc ? command : truncate(command, COMMAND_LENGTH)),
    CreatedAt: timeText(createdSeconds),
    RunningFor: `${humanDuration(ageMs)} ago`,
    State: container.State ?? '',
    Status: container.Status ?? '',
    HealthStatus: /\((?:health: )?(starting|healthy|unhealthy)\)$/.exec(container.Status ?? '')?.[1] ?? '',
    Ports: portsText(container.Ports ?? []),
    Names: (container.Names ?? []).map(name => name.replace(/^\//, '')).join(','),
    Labels: new Labels(container.Labels),
    Size:
      `${humanSize(container.SizeRw ?? 0, 3)}` +
      (typeof container.SizeRootFs !== 'number' ? '' : ` (virtual ${humanSize(container.SizeRootFs, 3)})`),
    LocalVolumes: String(mounts.filter(({ Driver }) => Driver === 'local').length),
    Mounts: mounts
      .map(({ Name, Source }) => (noTrunc ? Name || Source || '' : truncate(Name || Source || '', MOUNT_LENGTH)))
      .join(','),
    Networks: Object.keys(container.NetworkSettings?.Networks ?? {}).join(','),
  }
}
