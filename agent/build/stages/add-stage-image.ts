import type { BuildRequest } from '../../../src/api/engine/build-request.ts'
import { sha256Digest } from '../../../src/system/sha256.ts'
import type { BuilderParts } from '../../engine/builder-parts.ts'
import type { ImageConfigFile } from '../../engine/image/image-config.ts'
import { parsePlatform } from '../../engine/image/platform.ts'
import { datedHistory } from './image-history.ts'
import type { StageFiles, StagePlan } from './stage-plan.ts'

type Platform = StagePlan['platform'] & { readonly architecture: string }

/** Adds the image of a finished stage, without a name. @returns its id */
export async function addStageImage(
  { stage, platform }: StagePlan,
  { tree, history }: StageFiles,
  { labels, platform: wanted, noteResult }: Pick<BuildRequest, 'labels' | 'platform' | 'noteResult'>,
  { store, architecture }: Pick<BuilderParts, 'store' | 'architecture'>,
): Promise<string> {
  const dated = datedHistory(history)
  const created = dated.at(-1)?.created
  const file: ImageConfigFile = {
    ...platformOf({ architecture, ...platform }, wanted),
    os: 'linux',
    ...(created === undefined ? {} : { created }),
    ...(stage.author === '' ? {} : { author: stage.author }),
    config: Object.keys(labels).length === 0 ? stage.config : withLabels(stage.config, labels),
    rootfs: { type: 'layers', diff_ids: tree.layers },
    history: dated,
  }
  const bytes = Buffer.from(JSON.stringify(file))
  noteResult?.(sha256Digest(bytes))
  return (await store.add(bytes, {}, 'built')).id
}

/** `--platform` sets the image's platform even if the final stage has another, as happens in cross-compilation. */
function platformOf(own: Platform, wanted: string): Platform {
  if (wanted === '') return own
  const { architecture, variant } = parsePlatform(wanted, { os: 'linux', architecture: own.architecture })
  if (variant !== undefined) return { architecture, variant }
  return architecture === own.architecture ? own : { architecture }
}

function withLabels(
  config: NonNullable<ImageConfigFile['config']>,
  labels: Readonly<Record<string, string>>,
): ImageConfigFile['config'] {
  // Clients send them in any order, which must not change the image's id.
  const sorted = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1))
  return { ...config, Labels: { ...config.Labels, ...Object.fromEntries(sorted) } }
}
