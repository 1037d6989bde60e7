import type { ImageSummary } from '../../../api/engine/engine-json.ts'
import { humanSize } from '../../../base/human-size.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { text, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { listFormat } from '../../container/user-settings.ts'
import { shortId } from '../../output/human.ts'
import { listImages } from '../../output/image-list.ts'
import { FORMAT_HELP, renderListOf } from '../../output/list.ts'
import { renderTable } from '../../output/table.ts'

/** Names of image commands: `images pull` is a mistake for `image pull`. */
const COMMANDS = /^(build|history|import|inspect|list|load|ls|prune|pull|push|rm|save|tag)$/

export const IMAGE_LIST = command({
  usage: '[OPTIONS] [REPOSITORY[:TAG]]',
  examples: ['shoal images', 'shoal images --filter dangling=true'],
  words: [0, 1],
  flags: {
    all: toggle('Also show intermediate images', { short: 'a' }),
    digests: toggle('Show digests'),
    filter: filters('Filter the list, such as dangling=true or reference=app*', { short: 'f' }),
    format: text(FORMAT_HELP),
    'no-trunc': toggle('Print IDs and long columns in full'),
    quiet: toggle('Only show IDs', { short: 'q' }),
    tree: toggle('Show the platforms of each image as a tree'),
  },
  run: async (context, { words: [name], flags, given }) => {
    const references = [...(flags.filter['reference'] ?? []), ...(name === undefined ? [] : [name])]
    const filter = references.length === 0 ? flags.filter : { ...flags.filter, reference: references }
    const query = { all: flags.all || undefined, filters: filterQuery(filter) }
    const images = await context.api().get('/images/json', query)
    if (flags.tree) {
      const conflictingFlag = ['quiet', 'no-trunc', 'digests', 'format'].find(flag => given.has(flag))
      if (conflictingFlag !== undefined) throw badUsage(`--tree and --${conflictingFlag} cannot be combined`)
      return print(context, await renderImageTree(context, images))
    }
    const { digests, quiet } = flags
    const wanted = listFormat(context.environment, flags, 'imagesFormat')
    const format = digests && wanted !== undefined && /^table ./.test(wanted) ? withDigest(wanted) : wanted
    const listing = listImages(images, context.clock.nowMs(), {
      noTrunc: flags['no-trunc'],
      digests: digests || format?.includes('.Digest') === true,
    })
    print(context, renderListOf(listing, { format, quiet }))
    if (images.length === 0 && name !== undefined && COMMANDS.test(name))
      context.stderr.write(`\nThere is no image named ${name}; did you mean 'image ${name}'?\n`)
  },
})

function withDigest(format: string): string {
  return format.includes('.Digest') ? format : `${format}\t{{.Digest}}`
}

/** Renders the images, newest first, each with its platform below its names. */
async function renderImageTree(context: CliContext, images: readonly ImageSummary[]): Promise<string> {
  const rows: (readonly string[])[] = []
  for (const image of images.toSorted((a, b) => (b.Created ?? 0) - (a.Created ?? 0))) {
    const { Id: id = '', Size: size = 0 } = image
    const names = image.RepoTags ?? []
    const idAndSize = [shortId(id), humanSize(size, 3)]
    for (const name of names.slice(0, -1)) rows.push([name, '', ''])
    rows.push([names.at(-1) ?? '<untagged>', ...idAndSize])
    const { Os, Architecture, Variant } = await context.api().get(`/images/${id}/json`)
    const platform = [Os, Architecture, Variant].filter(part => part !== undefined && part !== null && part !== '')
    rows.push([`└─ ${platform.join('/')}`, ...idAndSize])
  }
  return renderTable(['IMAGE', 'ID', 'DISK USAGE'], rows)
}
