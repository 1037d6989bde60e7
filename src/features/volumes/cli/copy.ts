import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { copyIn, copyOut, splitRemotePath } from '../../../cli/copy/copy-files.ts'

export const VOLUME_COPY = command({
  usage: '[OPTIONS] VOLUME:PATH PATH|- | PATH|- VOLUME:PATH',
  examples: ['shoal volume cp ./uploads/. shop_uploads:/', 'shoal volume cp shop_uploads:/ - > uploads.tar'],
  words: [2, 2],
  flags: {
    archive: toggle('Keep the user and group IDs of files that are copied out; those copied in always do', {
      short: 'a',
    }),
    'follow-link': toggle('Follow symbolic links in the source path', { short: 'L' }),
    node: text('Node that has the volume (default: the node of the sticky volume)'),
  },
  run: async (context, { words: [source = '', target = ''], flags }) => {
    const [from, to] = [splitRemotePath(source), splitRemotePath(target)]
    const volume = from ?? to
    if (volume === undefined) throw badUsage('the source or the target must be in a volume, such as shop_uploads:/')
    if (from !== undefined && to !== undefined)
      throw badUsage('copying between volumes is not supported: copy to this computer first, or pipe through -')
    const route = `/shoal/volumes/${encodeURIComponent(volume.name)}`
    // The root of a volume has no name, so its content is copied.
    const path = /^\/*$/.test(volume.path) ? '/.' : volume.path
    const place = { route: `${route}/archive`, query: { node: flags.node }, path }
    // Inspect the volume first: a copy starts with HEAD requests, whose responses have no body to explain that the
    // volume is missing or unavailable.
    await context.api().get(route, place.query)
    await (from === undefined ? copyIn(context, source, place, flags) : copyOut(context, place, target, flags))
  },
})
