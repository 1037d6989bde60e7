import type { ImageSummary } from '../../api/engine/engine-json.ts'
import { humanDuration } from '../../base/duration.ts'
import { humanSize } from '../../base/human-size.ts'
import { shortId } from './human.ts'
import type { Listing } from './list.ts'
import { timeText } from './time-text.ts'

const NONE = '<none>'
/** Significant digits of sizes: `DIGITS` for `Size`, and `MORE_DIGITS` for the virtual, shared and unique sizes. */
const [DIGITS, MORE_DIGITS] = [3, 4]

/** A row of `shoal image ls`; an image has one for each of its names. */
export type ImageRow = Readonly<
  Record<
    | 'Repository'
    | 'Tag'
    | 'Digest'
    | 'ID'
    | 'CreatedSince'
    | 'CreatedAt'
    | 'Size'
    | 'Containers'
    | 'VirtualSize'
    | 'SharedSize'
    | 'UniqueSize',
    string
  >
>

/**
 * @param options.noTrunc whole ids
 * @param options.digests a column of digests, and a row for each
 */
export function listImages(
  images: readonly ImageSummary[],
  nowMs: number,
  options: { readonly noTrunc: boolean; readonly digests: boolean },
): Listing<ImageRow> {
  const rows = images.flatMap(image =>
    namesOf(image, options.digests).map(name => ({
      ...name,
      ID: options.noTrunc ? (image.Id ?? '') : shortId(image.Id ?? ''),
      ...amountsOf(image),
      CreatedSince: `${humanDuration(nowMs - (image.Created ?? 0) * 1000)} ago`,
      get CreatedAt() {
        return timeText(image.Created ?? 0)
      },
    })),
  )
  return {
    columns: [
      ['REPOSITORY', 'Repository'],
      ['TAG', 'Tag'],
      ...(options.digests ? ([['DIGEST', 'Digest']] as const) : []),
      ['IMAGE ID', 'ID'],
      ['CREATED', 'CreatedSince'],
      ['SIZE', 'Size'],
    ],
    rows,
    headings: { VirtualSize: 'SIZE' },
  }
}

function amountsOf({ Size = 0, SharedSize = -1, Containers = -1 }: ImageSummary) {
  const known = (amount: number, text: string): string => (amount === -1 ? 'N/A' : text)
  return {
    Size: humanSize(Size, DIGITS),
    VirtualSize: humanSize(Size, MORE_DIGITS),
    SharedSize: known(SharedSize, humanSize(SharedSize, MORE_DIGITS)),
    UniqueSize: known(SharedSize, humanSize(Size - SharedSize, MORE_DIGITS)),
    Containers: known(Containers, String(Containers)),
  }
}

type Name = Pick<ImageRow, 'Repository' | 'Tag' | 'Digest'>

/** Each tag with the digests of its repository, then the repositories that have a digest but no tag. */
function namesOf({ RepoTags, RepoDigests }: ImageSummary, showsDigests: boolean): readonly Name[] {
  const tags = (RepoTags ?? []).filter(tag => tag !== `${NONE}:${NONE}`).map(tag => splitAt(tag, tag.lastIndexOf(':')))
  const digests = (RepoDigests ?? [])
    .filter(digest => digest !== `${NONE}@${NONE}`)
    .map(digest => splitAt(digest, digest.indexOf('@')))
  const digestsOf = (repository: string): readonly string[] => {
    const repositoryDigests = digests.filter(([name]) => name === repository).map(([, digest]) => digest)
    return showsDigests && repositoryDigests.length > 0 ? repositoryDigests : [NONE]
  }
  const untaggedDigests = digests.filter(([name]) => tags.every(([tagged]) => tagged !== name))
  const names = [
    ...tags.flatMap(([Repository, Tag]) => digestsOf(Repository).map(Digest => ({ Repository, Tag, Digest }))),
    ...[...new Set(untaggedDigests.map(([name]) => name))].flatMap(Repository =>
      digestsOf(Repository).map(Digest => ({ Repository, Tag: NONE, Digest })),
    ),
  ]
  return names.length === 0 ? [{ Repository: NONE, Tag: NONE, Digest: NONE }] : names
}

function splitAt(text: string, at: number): readonly [name: string, rest: string] {
  return [text.slice(0, at), text.slice(at + 1)]
}
