import { shortId, type FollowJson } from '../model/json.ts'
import type { StackCommit } from '../../../api/engine/stack-json.ts'
import { goDuration, humanDuration } from '../../../base/duration.ts'
import type { CliContext } from '../../../cli/cli-context.ts'
import { fact, facts } from '../../../cli/output/facts.ts'

export function commitText(commit: StackCommit | undefined): string {
  return commit === undefined ? '' : `${shortId(commit)} ${commit.Subject}`.trim()
}

export function checkedText({ clock }: CliContext, { CheckedAt }: FollowJson): string {
  return CheckedAt === undefined ? '' : `${humanDuration(clock.nowMs() - Date.parse(CheckedAt))} ago`
}

/** All that is known of a followed stack, a fact on each line. */
export function followText(context: CliContext, follow: FollowJson): string {
  const { Head, Deployed, RetryAt, Output = '' } = follow
  return [
    ...fact('Stack', follow.Stack),
    ...fact('Repository', follow.Repository),
    ...fact('State', follow.State),
    ...fact('Reason', follow.Reason),
    ...fact('Remedy', follow.Remedy),
    ...fact('Deployed', commitText(Deployed)),
    ...fact('Last commit', Head?.ID === Deployed?.ID ? '' : commitText(Head)),
    ...facts('Drift', follow.Drift),
    ...fact('Next attempt', RetryAt),
    ...fact('Checked', checkedText(context, follow)),
    ...fact('Options', optionsOf(follow).join(' ')),
    ...fact('Deploy key', follow.DeployKey),
    ...facts('Host keys', follow.HostKeys),
    ...fact('Age recipient', follow.AgeRecipient),
    ...facts('Output of the last attempt', Output === '' ? [] : Output.split('\n')),
  ].join('\n')
}

/** As flags of `shoal stack follow`, which takes all of them anew each time. */
function optionsOf(follow: FollowJson): readonly string[] {
  const lists = { file: follow.Files, 'env-file': follow.EnvFiles, profile: follow.Profiles, host: follow.Hosts }
  const switches = {
    prune: follow.Prune,
    yes: follow.Yes,
    trusted: follow.Trusted,
    'plan-only': follow.PlanOnly,
    'allow-incomplete': follow.AllowIncomplete,
  }
  return [
    `--interval ${goDuration(follow.IntervalSeconds * 1e9)}`,
    ...Object.entries(lists).flatMap(([name, values]) => values.map(value => `--${name} ${value}`)),
    ...Object.entries(switches).flatMap(([name, isOn]) => (isOn ? `--${name}` : [])),
  ]
}
