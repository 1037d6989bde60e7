import { shortId, type FollowJson } from '../model/json.ts'
import { print } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { askFollows, listFollows } from './follow-api.ts'
import { checkedText, followText } from './show-follow.ts'
import { FORMAT_HELP, renderList } from '../../../cli/output/list.ts'
import { pathOf } from '../../../cli/stack/deploy/stack-services.ts'

export const STACK_STATUS = command({
  usage: '[OPTIONS] [STACK]',
  words: [0, 1],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { words: [stack], flags }) => {
    const one = stack === undefined ? undefined : await askFollows<FollowJson>(context, 'GET', pathOf(stack, 'follow'))
    if (one !== undefined && flags.format === undefined) return print(context, followText(context, one))
    const rows = (one === undefined ? await listFollows(context) : [one]).map(follow => ({
      Stack: follow.Stack,
      Repository: follow.Repository,
      State: follow.State,
      Commit: follow.Deployed === undefined ? '' : shortId(follow.Deployed),
      CommitID: follow.Deployed?.ID ?? '',
      HeadID: follow.Head?.ID ?? '',
      Checked: checkedText(context, follow),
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
