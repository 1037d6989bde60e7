import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { listHistory } from '../../output/image-history.ts'
import { FORMAT_HELP, renderListOf } from '../../output/list.ts'
import { platformQuery } from '../../registry/platform-query.ts'
import { imagePath } from './image-path.ts'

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
