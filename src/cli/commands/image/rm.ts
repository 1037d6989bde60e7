import { messageOf, ShoalError } from '../../../base/errors.ts'
import { printError } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { commaTexts, filterQuery, filters } from '../../command/flag-lists.ts'
import { toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { confirmPrune, printReclaimed, prune } from '../../prune.ts'
import { platformQuery } from '../../registry/platform-query.ts'
import { imagePath } from './image-path.ts'

export const IMAGE_REMOVE = command({
  usage: '[OPTIONS] IMAGE [IMAGE...]',
  examples: ['shoal rmi registry.example.com/shop/web:1.0.0'],
  words: [1],
  flags: {
    force: toggle('Remove images that have several tags or stopped containers, and ignore missing ones', {
      short: 'f',
    }),
    'no-prune': toggle('Do not delete untagged parent images'),
    platform: commaTexts('Remove the image only if it is for this platform, such as linux/arm64'),
  },
  run: async (context, { words, flags }) => {
    const query = {
      force: flags.force || undefined,
      noprune: flags['no-prune'] || undefined,
      platforms: flags.platform.map(platform => platformQuery(platform) ?? ''),
    }
    await forEach(context, words, async name => {
      try {
        const removed = await context.api().json('DELETE', imagePath(name), { query })
        return removed
          .map(({ Untagged, Deleted }) =>
            Deleted === undefined ? `Untagged: ${Untagged ?? ''}` : `Deleted: ${Deleted}`,
          )
          .join('\n')
      } catch (error) {
        if (!flags.force || !(error instanceof ShoalError) || error.kind !== 'not-found') throw error
        printError(context, messageOf(error))
        return undefined
      }
    })
  },
})

export const IMAGE_PRUNE = command({
  usage: '[OPTIONS]',
  examples: ['shoal image prune', 'shoal image prune --all --filter until=168h'],
  words: [0, 0],
  flags: {
    all: toggle('Remove all images without containers, not only untagged (dangling) ones', { short: 'a' }),
    filter: filters('Filter what to remove, such as until=24h or label=tier'),
    force: toggle('Do not ask for confirmation', { short: 'f' }),
  },
  run: async (context, { flags: { all, filter, force } }) => {
    const removed = all ? 'all images without at least one container associated to them' : 'all dangling images'
    if (!(await confirmPrune(context, force, `This will remove ${removed}.`))) return
    const pruneFilters = { ...filter, dangling: [...(filter['dangling'] ?? []), String(!all)] }
    printReclaimed(context, await prune(context, 'images', { filters: filterQuery(pruneFilters) }))
  },
})
