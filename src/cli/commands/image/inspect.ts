import type { ImageHistoryResponseItem } from '../../../api/engine/engine-json.ts'
import { humanDuration } from '../../../base/duration.ts'
import { humanSize } from '../../../base/human-size.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { inspectEach } from '../../command/inspect.ts'
import { INSPECT_FORMAT_HELP } from '../../output/format.ts'
import { shortId, truncate } from '../../output/human.ts'
import { FORMAT_HELP, renderListOf, type Listing } from '../../output/list.ts'
import { isoTime } from '../../output/time-text.ts'
import { platformQuery } from '../../registry/platform-query.ts'
import { imagePath } from './image-path.ts'

const COMMAND_WIDTH = 45
/** The age of layers created up to this time is shown as N/A, because reproducible builds set such artificial dates. */
const YEAR_2000_SECONDS = 946_684_800

export const IMAGE_INSPECT = command({
  usage: '[OPTIONS] IMAGE [IMAGE...]',
  examples: ["shoal image inspect -f '{{.Architecture}}' postgres:17"],
  words: [1],
  flags: {
    format: text(INSPECT_FORMAT_HELP, { short: 'f' }),
    platform: text('Inspect the image for this platform, such as linux/arm64; fail if there is none'),
  },
  run: async (context, { words, flags }) => {
    const query = { platform: platformQuery(flags.platform) }
    await inspectEach(context, words, flags.format, async name => context.api().get(`${imagePath(name)}/json`, query))
  },
})

export const IMAGE_HISTORY = command({
  usage: '[OPTIONS] IMAGE',
  examples: ['shoal history postgres:17'],
  words: [1, 1],
  flags: {
    format: text(FORMAT_HELP),
    human: toggle('Print readable sizes and dates; false for bytes and timestamps (default true)', {
      short: 'H',
      initial: true,
    }),
    'no-trunc': toggle('Do not truncate IDs and commands'),
    platform: text('Platform of the image, such as linux/arm64'),
    quiet: toggle('Only show IDs', { short: 'q' }),
  },
  run: async (context, { words: [image = ''], flags }) => {
    const query = { platform: platformQuery(flags.platform) }
    const steps = await context.api().get(`${imagePath(image)}/history`, query)
    const listing = listHistory(steps, context.clock.nowMs(), { noTrunc: flags['no-trunc'], isHuman: flags.human })
    print(context, renderListOf(listing, flags))
  },
})

type HistoryRow = Readonly<Record<'ID' | 'CreatedSince' | 'CreatedAt' | 'CreatedBy' | 'Size' | 'Comment', string>>

/** The history of an image, newest layer first. */
function listHistory(
  steps: readonly ImageHistoryResponseItem[],
  nowMs: number,
  options: { readonly noTrunc: boolean; readonly isHuman: boolean },
): Listing<HistoryRow> {
  return {
    columns: [
      ['IMAGE', 'ID'],
      options.isHuman ? ['CREATED', 'CreatedSince'] : ['CREATED AT', 'CreatedAt'],
      ['CREATED BY', 'CreatedBy'],
      ['SIZE', 'Size'],
      ['COMMENT', 'Comment'],
    ],
    rows: steps.map(step => toRow(step, nowMs, options)),
  }
}

function toRow(
  { Id = '', Created = 0, CreatedBy = '', Size = 0, Comment = '' }: ImageHistoryResponseItem,
  nowMs: number,
  { noTrunc, isHuman }: { readonly noTrunc: boolean; readonly isHuman: boolean },
): HistoryRow {
  const command = CreatedBy.replaceAll('\t', ' ')
  const createdAt = isoTime(Created)
  const since = Created <= YEAR_2000_SECONDS ? 'N/A' : `${humanDuration(nowMs - Created * 1000)} ago`
  return {
    ID: noTrunc ? Id : shortId(Id),
    CreatedSince: isHuman ? since : createdAt,
    CreatedAt: createdAt,
    CreatedBy: noTrunc ? command : truncate(command, COMMAND_WIDTH),
    Size: isHuman ? humanSize(Size, 3) : String(Size),
    Comment,
  }
}
