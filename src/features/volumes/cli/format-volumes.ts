import type { StickyVolumeJson, StickyVolumeList, VolumeTransferJson } from '../../../api/engine/sticky-volume-json.ts'
import { timeText } from '../../../api/swarm/volume/volume-state.ts'
import { humanDuration } from '../../../base/duration.ts'
import { humanSize } from '../../../base/human-size.ts'
import type { Listing } from '../../../cli/output/list.ts'

type StickyRow = Readonly<
  Record<'Name' | 'Node' | 'State' | 'Epoch' | 'Services' | 'Copies' | 'Origin' | 'Problem', string>
>

export function stickyVolumeTable(volumes: readonly StickyVolumeJson[], nowMs: number): Listing<StickyRow> {
  const age = (time: string): string => `${humanDuration(nowMs - Date.parse(time)).toLowerCase()} old`
  return {
    columns: [
      ['NAME', 'Name'],
      ['NODE', 'Node'],
      ['STATE', 'State'],
      ['SERVICES', 'Services'],
      ['COPIES', 'Copies'],
    ],
    rows: volumes.map(({ Name, Node, State, Epoch, Services, Copies, Move, Origin, Problem }) => ({
      Name,
      Node,
      State: Move === undefined ? State : `${State} to ${Move.To}`,
      Epoch: String(Epoch),
      Services: Services.join(', '),
      Copies: Copies.map(copy => `${copy.Node} (${age(copy.Time)})`).join(', '),
      Origin: Origin?.Message ?? '',
      Problem: Problem ?? '',
    })),
  }
}

/** Formats the problems of volumes, one per line. */
export function describeVolumeProblems({ Volumes, Loose, Undecided = [] }: StickyVolumeList): readonly string[] {
  return [
    ...[...Volumes, ...Undecided].flatMap(({ Name, Problem }) => (Problem === undefined ? [] : `${Name}: ${Problem}`)),
    ...Loose.map(
      ({ Name, Service }) =>
        `${Name}: service ${Service} would start with an empty volume on another node; ` +
        `\`shoal volume follow ${Service}\` keeps it with its data`,
    ),
  ]
}

/** Describes secondary, unused and set-aside volumes, one per line. */
export function describeUnusedVolumes({ Volumes, Unused = [] }: StickyVolumeList): readonly string[] {
  const kept = (expires: string): string =>
    expires === 'never' ? 'until you remove it' : `until ${timeText(Date.parse(expires))}`
  return [
    ...Volumes.filter(({ Secondary }) => Secondary).map(
      ({ Name, Node }) => `${Name}: the volume on node ${Node} was made for a further replica, and has its own data`,
    ),
    ...Unused.map(({ Name, Of, Node, Expires }) =>
      Expires === undefined
        ? `${Of}: node ${Node} has a volume of this name that no service uses`
        : `${Of}: node ${Node} keeps earlier data as volume ${Name} ${kept(Expires)}`,
    ),
  ]
}

/** How the volumes came to their nodes, and moves that are under way or have failed. */
export function describeVolumeHistory(volumes: readonly StickyVolumeJson[]): readonly string[] {
  const at = (time: string): string => timeText(Date.parse(time))
  return volumes.flatMap(({ Name, Origin, Move, MoveFailure }) => [
    ...(Origin === undefined ? [] : [`${Name}: ${at(Origin.Time)}: ${Origin.Message}`]),
    ...(MoveFailure === undefined ? [] : [`${Name}: ${at(MoveFailure.Time)}: a move failed: ${MoveFailure.Message}`]),
    ...(Move === undefined ? [] : [`${Name}: ${transferText(Move)}`]),
  ])
}

export function transferText({ To, Phase, Progress }: VolumeTransferJson): string {
  if (Phase === 'stopping') return 'stopping its tasks'
  if (Phase === 'finishing') return `copying the last changes to ${To}`
  if (Progress === undefined || Progress.Pass === 0) return `preparing ${To}`
  const { Pass, Bytes, TotalBytes, BytesPerSecond } = Progress
  if (Pass > 1) return `copying changes to ${To} (pass ${Pass}): ${humanSize(Bytes, 3)}`
  const leftMs = (1000 * (TotalBytes - Bytes)) / BytesPerSecond
  // The rate of the first bytes is mostly the time to connect.
  const isKnown = Bytes >= TotalBytes / 100 && leftMs > 0 && leftMs < Infinity
  const left = isKnown ? `, ${humanDuration(leftMs).toLowerCase()} left` : ''
  return `copying to ${To}: ${humanSize(Bytes, 3)} of ${humanSize(TotalBytes, 3)}${left}`
}
