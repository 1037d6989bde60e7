import type { StackCommit } from '../../../api/engine/stack-json.ts'
import { goDuration, humanDuration } from '../../../base/duration.ts'
import { print, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { fact, factSection } from '../../../cli/output/facts.ts'
import { FORMAT_HELP, renderList } from '../../../cli/output/list.ts'
import { shortId, type FollowJson } from '../model/json.ts'
import { callFollowApi, listFollows } from './follow-api.ts'
import { stackPath } from '../../../cli/stack/stack-services.ts'

export const STACK_STATUS = command({
  usage: '[OPTIONS] [STACK]',
  examples: ['shoal stack status', 'shoal stack status shop'],
  words: [0, 1],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { words: [stack], flags }) => {
    const one = stack === undefined ? undefined : await callFollowApi(context, 'GET', stackPath(stack, 'follow'))
    if (one !== undefined && flags.format === undefined) return print(context, formatStatus(context, one))
    const rows = (one === undefined ? await listFollows(context) : [one]).map(follow => ({
      Stack: follow.Stack,
      Repository: follow.Repository,
      State: follow.State,
      Commit: follow.Deployed === undefined ? '' : shortId(follow.Deployed),
      CommitID: follow.Deployed?.ID ?? '',
      HeadID: follow.Head?.ID ?? '',
      Checked: formatLastPoll(context, follow),
      Reason: follow.Reason,
      DeployKey: follow.DeployKey,
      AgeRecipient: follow.AgeRecipient,
    }))
    const columns = [
      ['STACK', 'Stack'],
      ['REPOSITORY', 'Repository'],
      ['STATE', 'State'],
      ['COMMIT', 'Commit'],
      ['CHECKED', 'Checked'],
      ['REASON', 'Reason'],
    ] as const
    print(context, renderList({ columns, rows }, flags))
  },
})

export function formatCommit(commit: StackCommit | undefined): string {
  return commit === undefined ? '' : `${shortId(commit)} ${commit.Subject}`.trim()
}

function formatLastPoll({ clock }: CliContext, { CheckedAt }: FollowJson): string {
  return CheckedAt === undefined ? '' : `${humanDuration(clock.nowMs() - Date.parse(CheckedAt))} ago`
}

/** Formats the detailed status of a followed stack, one field per line. */
function formatStatus(context: CliContext, follow: FollowJson): string {
  const { Head, Deployed, RetryAt, Output = '' } = follow
  return [
    ...fact('Stack', follow.Stack),
    ...fact('Repository', follow.Repository),
    ...fact('State', follow.State),
    ...fact('Reason', follow.Reason),
    ...fact('Remedy', follow.Remedy),
    ...fact('Deployed', formatCommit(Deployed)),
    ...fact('Last commit', Head?.ID === Deployed?.ID ? '' : formatCommit(Head)),
    ...factSection('Drift', follow.Drift),
    ...fact('Next attempt', RetryAt),
    ...fact('Checked', formatLastPoll(context, follow)),
    ...fact('Options', formatOptionsAsFlags(follow).join(' ')),
    ...fact('Deploy key', follow.DeployKey),
    ...factSection('Host keys', follow.HostKeys),
    ...fact('Age recipient', follow.AgeRecipient),
    ...factSection('Output of the last attempt', Output === '' ? [] : Output.split('\n')),
  ].join('\n')
}

/** Formats the options as flags of `shoal stack follow`, which needs all of them repeated to change one. */
function formatOptionsAsFlags(follow: FollowJson): readonly string[] {
  const lists = { file: follow.Files, 'env-file': follow.EnvFiles, profile: follow.Profiles, host: follow.Hosts }
  const switches = {
    prune: follow.Prune,
    yes: follow.Yes,
    trusted: follow.Trusted,
    'plan-only': follow.PlanOnly,
    'allow-incomplete': follow.AllowIncomplete,
    'no-backup': follow.NoBackup === true,
  }
  return [
    `--interval ${goDuration(follow.IntervalSeconds * 1e9)}`,
    ...Object.entries(lists).flatMap(([name, values]) => values.map(value => `--${name} ${value}`)),
    ...Object.entries(switches).flatMap(([name, isOn]) => (isOn ? `--${name}` : [])),
  ]
}
