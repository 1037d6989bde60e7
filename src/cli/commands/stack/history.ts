import { printableLine } from '../../../base/text/printable.ts'
import { shortId } from '../../../features/follow/model/json.ts'
import { personOf, withRotations } from '../../../api/engine/revision-text.ts'
import type { StackOrigin, StackRevision } from '../../../api/engine/stack-json.ts'
import { humanDuration } from '../../../base/duration.ts'
import { hasRemoteCode } from '../../../client/api-client.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import type { Revision } from '../../stack/read-revisions.ts'
import { requireStackApi, stackPath } from '../../stack/stack-services.ts'

type HistoryEntry = Revision & Partial<Pick<StackRevision, 'Services'>>

export const STACK_HISTORY = command({
  usage: '[OPTIONS] STACK',
  examples: ['shoal stack history shop'],
  words: [1, 1],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { words, flags }) => {
    await requireStackApi(context)
    const revisions = await readHistory(context, words[0] ?? '')
    const hasCommits = revisions.some(({ Commit, Origin }) => Commit !== undefined || Boolean(Origin?.Commit))
    const hasPeople = revisions.some(personOf)
    // Without an `Outcome`, two flags give the state. `Unapproved`: the revision failed or was superseded.
    // `Unconfirmed`: a client watched its rollout, which has not succeeded.
    const rows = revisions.map(revision => {
      const { CreatedAt, Client, Message, Services, Commit, Origin, Outcome, Unapproved, Unconfirmed } = revision
      return {
        Revision: String(revision.Number),
        CreatedSince: `${humanDuration(context.clock.nowMs() - Date.parse(CreatedAt))} ago`,
        CreatedAt,
        Client,
        Services: Services === undefined ? '' : String(Services.length),
        State: Outcome?.State ?? (Unapproved ? 'failed' : Unconfirmed ? 'unknown' : 'succeeded'),
        Reason: printableLine([Outcome?.Service, Outcome?.Reason].filter(Boolean).join(': ')),
        Message: withRotations(Message || (Commit?.Subject ?? printableLine(Origin?.Subject ?? '')), revision),
        ...(hasCommits && {
          Commit: Commit === undefined ? commitOf(Origin) : shortId(Commit),
          CommitID: Commit?.ID ?? Origin?.Commit ?? '',
        }),
        ...(hasPeople && { Person: personOf(revision), Repository: Origin?.Repository ?? '' }),
      }
    })
    const columns = [
      ['REVISION', 'Revision'],
      ['CREATED', 'CreatedSince'],
      ['CLIENT', 'Client'],
      ['SERVICES', 'Services'],
      ...(hasCommits ? [['COMMIT', 'Commit'] as const] : []),
      ...(hasPeople ? [['BY', 'Person'] as const] : []),
      ['STATE', 'State'],
      ['MESSAGE', 'Message'],
      ...(rows.some(({ Reason }) => Reason) ? [['REASON', 'Reason'] as const] : []),
    ] as const
    print(context, renderList({ columns, rows }, flags))
  },
})

/** Viewers and operators get the revisions without their services. */
async function readHistory(context: CliContext, stack: string): Promise<readonly HistoryEntry[]> {
  try {
    return await context.api().get(stackPath(stack, 'revisions'))
  } catch (error) {
    if (!hasRemoteCode(error, 'role-too-low')) throw error
    return (await context.api().get(stackPath(stack))).Revisions
  }
}

function commitOf(origin: StackOrigin | undefined): string {
  return origin?.Commit ? `${shortId({ ID: origin.Commit })}${origin.Modified ? ' (modified)' : ''}` : ''
}
