import { timeText } from '../../../api/swarm/volume/volume-state.ts'
import { humanDuration } from '../../../base/duration.ts'
import { humanSize } from '../../../base/human-size.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { print, printError } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { INSPECT_FORMAT_HELP, renderObject } from '../../../cli/output/format.ts'
import { FORMAT_HELP, renderList } from '../../../cli/output/list.ts'
import { readSettingsFile } from '../../../cli/swarm/read-backup-settings.ts'
import { BACKUPS_PATH, shortId, stackTitle, type BackupOverviewJson } from '../model.ts'

export const BACKUP_STATUS = command({
  usage: '[OPTIONS]',
  examples: ['shoal backup status', 'shoal backup status --format json'],
  words: [0, 0],
  flags: { format: text(INSPECT_FORMAT_HELP) },
  run: async (context, { flags: { format } }) => {
    const overview = await context.api().get(BACKUPS_PATH)
    print(
      context,
      format === undefined || format === 'table'
        ? describeOverview(overview, context.clock.nowMs())
        : renderObject(overview, format),
    )
  },
})

function describeOverview({ Plan, Stacks, Running, Runs, LeftOut = [] }: BackupOverviewJson, nowMs: number): string {
  const span = (time: string): string => humanDuration(Math.abs(Date.parse(time) - nowMs)).toLowerCase()
  const rows = Stacks.map(({ Stack, Volumes, Last, Size, PauseMs, LastTest, TestError }) => ({
    Stack: stackTitle(Stack),
    Volumes: String(Volumes),
    Last: Last === '' ? 'never' : `${span(Last)} ago`,
    Size: Last && humanSize(Size, 3),
    Pause: Last && `${(PauseMs / 1000).toFixed(1)} s`,
    Test: LastTest === '' ? 'never' : `${TestError === '' ? 'passed' : 'failed'} ${span(LastTest)} ago`,
  }))
  const columns = [
    ['STACK', 'Stack'],
    ['VOLUMES', 'Volumes'],
    ['LAST BACKUP', 'Last'],
    ['SIZE', 'Size'],
    ['PAUSE', 'Pause'],
    ['LAST TEST', 'Test'],
  ] as const
  const head =
    Plan === undefined
      ? ['Backups are off. "shoal backup enable FILE" turns them on.']
      : [
          `Repository: ${Plan.Repository}`,
          `Backups:    ${Plan.Schedule}, next in ${span(Plan.Next)}; keeps ${Plan.Keep}`,
          `Tests:      ${Plan.NextTest === '' ? 'never' : `${Plan.TestSchedule}, next in ${span(Plan.NextTest)}`}`,
        ]
  const notes = [
    ...(Runs ?? (Running ? [Running] : [])).map(
      ({ Action, Stack, Progress }) => `A ${Action} ${Stack ? `of ${Stack} ` : ''}is running: ${Progress}`,
    ),
    ...(Plan?.Problems ?? []).map(problem => `Problem: ${problem}`),
    ...Stacks.flatMap(({ Stack, TestError }) =>
      TestError === '' ? [] : `The test of ${stackTitle(Stack)} failed: ${TestError}`,
    ),
    ...[...Stacks.flatMap(stack => stack.LeftOut), ...LeftOut].map(what => `Left out: ${what}`),
    ...Stacks.flatMap(({ Untested }) => Untested.map(what => `Not tested: ${what}`)),
  ]
  return [head.join('\n'), renderList({ columns, rows }, {}), notes.map(printableLine).join('\n')]
    .join('\n\n')
    .trimEnd()
}

export const BACKUP_LS = command({
  usage: '[OPTIONS] [FILE]',
  examples: ['shoal backup ls', 'shoal backup ls backups.env  # on a cluster whose backups are off'],
  words: [0, 1],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { words: [file], flags }) => {
    const Settings = file === undefined ? undefined : await readSettingsFile(context, file)
    const entries = await context.api().post(`${BACKUPS_PATH}/search`, { Settings })
    for (const warning of entries[0]?.Warnings ?? []) printError(context, `Warning: ${printableLine(warning)}`)
    const rows = entries.map(({ ID, Time, Reason, Whole, Stacks, Failures, Size, Cluster }) => ({
      ID: shortId(ID),
      Time: timeText(Date.parse(Time)),
      Reason: ['deployment', 'restore'].includes(Reason) ? `before ${Reason}` : Reason,
      Content: `${Whole ? 'everything' : Stacks.join()}${Failures > 0 ? ' (incomplete)' : ''}`,
      Size: humanSize(Size, 3),
      Cluster: Cluster.replace(/^(\w{8})\w*/, '$1'),
    }))
    const columns = [
      ['ID', 'ID'],
      ['TIME', 'Time'],
      ['REASON', 'Reason'],
      ['CONTENT', 'Content'],
      ['SIZE', 'Size'],
      ['CLUSTER', 'Cluster'],
    ] as const
    print(context, renderList({ columns, rows }, flags))
  },
})
