import type { ImageSummary } from '../../api/engine/engine-json.ts'
import { humanSize } from '../../base/human-size.ts'
import type { CliContext } from '../cli-context.ts'
import { shortId } from './human.ts'
import { renderTable } from './table.ts'

/** Images by name, newest first, each with its platform below. */
export async function renderImageTree(context: CliContext, images: readonly ImageSummary[]): Promise<string> {
  const rows: (readonly string[])[] = []
  for (const image of images.toSorted((a, b) => (b.Created ?? 0) - (a.Created ?? 0))) {
    const { Id: id = '', Size: size = 0 } = image
    const names = image.RepoTags ?? []
    const amounts = [shortId(id), humanSize(size, 3)]
    for (const name of names.slice(0, -1)) rows.push([name, '', ''])
    rows.push([names.at(-1) ?? '<untagged>', ...amounts])
    const { Os, Architecture, Variant } = await context.api().get(`/images/${id}/json`)
    const platform = [Os, Architecture, Variant].filter(part => part !== undefined && part !== null && part !== '')
    rows.push([`└─ ${platform.join('/')}`, ...amounts])
  }
  return renderTable(['IMAGE', 'ID', 'DISK USAGE'], rows)
}
