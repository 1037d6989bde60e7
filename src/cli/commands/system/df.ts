import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { renderUsageDetails } from '../../output/disk-usage-details.ts'
import { listUsage, type DiskUsage } from '../../output/disk-usage.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'

export const DISK_USAGE = command({
  usage: '[OPTIONS]',
  examples: ['shoal system df', 'shoal system df --verbose'],
  words: [0, 0],
  flags: {
    format: text(FORMAT_HELP),
    verbose: toggle('Show the disk usage of each image, container, volume and cache entry', { short: 'v' }),
  },
  run: async (context, { flags: { format, verbose } }) => {
    const usage = (await context.api().json('GET', '/system/df', { signal: context.signal })) as DiskUsage
    const nowMs = context.clock.nowMs()
    print(
      context,
      verbose ? renderUsageDetails(usage, nowMs, format) : renderList(listUsage(usage, format), { format }),
    )
  },
})
