import {
  isAllClear,
  type ClusterCountsJson,
  type TroubleJson,
  type TroublesJson,
} from '../../../api/engine/trouble-json.ts'
import { counted } from '../../../api/swarm/trouble/new-trouble.ts'
import { humanDuration } from '../../../base/duration.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { readTroubles } from '../../../client/read-troubles.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { INSPECT_FORMAT_HELP, renderObject } from '../../output/format.ts'

const EXIT_TROUBLE = 2
/** Smaller ages are not shown, because a host without a manager stamps its troubles with the request's time. */
const AGE_MIN_MS = 2_000
const STILL_CHECKING_NOTE =
  'A new leader is still checking the cluster, so troubles may be missing. This takes up to a minute.'
const ROLE_NOTES: Readonly<Record<TroublesJson['Role'], string>> = {
  manager: 'This host is a manager, and knows only its own troubles now.',
  worker: 'This host is a worker. For the troubles of its cluster, run "shoal status" on a manager.',
  standalone: 'This host is not part of a cluster.',
  unknown: 'The daemon of this host has not started yet.',
}

export const STATUS = command({
  usage: '[OPTIONS]',
  examples: ['shoal status', 'shoal status --format json'],
  words: [0, 0],
  flags: { format: text(INSPECT_FORMAT_HELP, { short: 'f' }) },
  run: async (context, { flags: { format } }) => {
    const status = await readTroubles(context.api())
    print(
      context,
      format === undefined || format === 'table' ? describeStatus(status, Date.now()) : renderObject(status, format),
    )
    if (status.Troubles.length > 0) context.setExitCode(EXIT_TROUBLE)
  },
})

function describeStatus(status: TroublesJson, nowMs: number): string {
  const { Role, Cluster, Stacks, Notes = [], Troubles, Pending = [], Omitted, Incomplete } = status
  const none = (Cluster ?? Stacks) === undefined ? 'No troubles on this host.' : 'No troubles.'
  const scope = Stacks === undefined ? ROLE_NOTES[Role] : `Your stacks: ${printableLine(Stacks.join(', '))}`
  const notes = [Cluster?.Note, Cluster?.BackupNote, ...Notes.map(({ Text }) => Text)]
  const isChecking = Incomplete === true && Cluster?.Leader !== ''
  return [
    Cluster === undefined ? scope : describeCluster(Cluster),
    ...notes.flatMap(note => (note === undefined ? [] : `Note: ${printableLine(note)}`)),
    ...Troubles.map(trouble => describeTrouble(trouble, nowMs)),
    ...(Omitted > 0 ? [`And ${counted(Omitted, 'more trouble')}.`] : []),
    ...(Troubles.length === 0 ? Pending.map(trouble => printableLine(`pending: ${titleWithAge(trouble, nowMs)}`)) : []),
    ...(isChecking ? [STILL_CHECKING_NOTE] : isAllClear(status) ? [none] : []),
  ].join('\n\n')
}

function describeCluster(counts: ClusterCountsJson): string {
  const { Nodes, ReadyNodes, Managers, ReachableManagers, Services, RunningTasks, Leader } = counts
  const managers = `Managers: ${ReachableManagers} of ${Managers} reachable`
  // The other counts come from the leader, so they are unknown without one.
  if (Leader === '') return `${managers}, no leader`
  return [
    `Nodes:    ${ReadyNodes} of ${Nodes} ready`,
    `${managers}, ${printableLine(Leader)} leads`,
    `Services: ${Services}, with ${counted(RunningTasks, 'running task')}`,
  ].join('\n')
}

function describeTrouble(trouble: TroubleJson, nowMs: number): string {
  const { Severity, Cause, Remedy } = trouble
  const lines = [`${Severity}: ${titleWithAge(trouble, nowMs)}`, `  Cause:  ${Cause}`, `  Remedy: ${Remedy}`]
  return lines.map(printableLine).join('\n')
}

function titleWithAge({ Since, Title, IsEvent }: TroubleJson, nowMs: number): string {
  const ageMs = nowMs - Date.parse(Since)
  const age = humanDuration(ageMs).toLowerCase()
  const when = ageMs < AGE_MIN_MS ? '' : IsEvent ? ` (${age} ago)` : ` (for ${age})`
  return Title + when
}
