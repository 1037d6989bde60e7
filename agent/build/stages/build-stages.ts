import type { BuildRequest, FolderSource } from '../../../src/api/engine/build-request.ts'
import type { BuildSteps } from '../../../src/api/engine/build-steps.ts'
import { sha256Digest } from '../../../src/system/sha256.ts'
import type { BuildArguments } from '../../dockerfile/build-arguments.ts'
import { SOURCE_DATE, sourceDateMs } from '../../dockerfile/source-date.ts'
import type { BuilderParts } from '../../engine/builder-parts.ts'
import type { ImageConfigFile } from '../../engine/image/image-config.ts'
import { parsePlatform } from '../../engine/image/platform.ts'
import type { BuildSession } from '../build-session.ts'
import type { Solver } from '../solver/solver.ts'
import { BaseImages } from './base-images.ts'
import { datedHistory } from './image-history.ts'
import type { DockerfileStages } from './read-stages.ts'
import { SourceFolders } from './source-folders.ts'
import type { StageFiles, StagePlan } from './stage-plan.ts'
import { StagePlanner } from './stage-planner.ts'
import { StageRunner } from './stage-runner.ts'

export interface StagedBuildDeps {
  readonly session: BuildSession
  readonly args: BuildArguments
  readonly context: FolderSource
  readonly solver: Solver
  readonly steps: BuildSteps
}

/** Builds as BuildKit does: only the stages that the target needs, in parallel. @returns the id of an untagged image */
export async function buildStages(dockerfile: DockerfileStages, deps: StagedBuildDeps): Promise<string> {
  const { args, context, solver, steps } = deps
  const failed = new AbortController()
  const session = { ...deps.session, signal: AbortSignal.any([deps.session.signal, failed.signal]) }
  const { request, signal } = session
  const { architecture } = session.parts
  const abortAllOnFailure = <T>(work: Promise<T>): Promise<T> =>
    work.catch((error: unknown) => {
      failed.abort(error)
      throw error
    })
  await using images = new BaseImages(session, steps)
  await using folders = new SourceFolders(signal)
  const planner = new StagePlanner(dockerfile, { request, args, architecture, context, images, folders })
  const { target, all } = await abortAllOnFailure(planner.plan())
  const dateMs = sourceDateMs(request.buildArgs[SOURCE_DATE] ?? args.globals().get(SOURCE_DATE))
  if (dateMs !== undefined) request.noteSourceDate?.(dateMs)
  await using runner = new StageRunner({ session, solver, steps, folders, dateMs })
  folders.prefetch()
  await abortAllOnFailure(Promise.all(all.map(stage => runner.filesOf(stage))))
  return await addStageImage(target, await runner.filesOf(target), request, session.parts)
}

type Platform = StagePlan['platform'] & { readonly architecture: string }

/** Adds the image of a finished stage, without a name. @returns its id */
async function addStageImage(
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
function platformOf(stagePlatform: Platform, wanted: string): Platform {
  if (wanted === '') return stagePlatform
  const { architecture, variant } = parsePlatform(wanted, { os: 'linux', architecture: stagePlatform.architecture })
  if (variant !== undefined) return { architecture, variant }
  return architecture === stagePlatform.architecture ? stagePlatform : { architecture }
}

function withLabels(
  config: NonNullable<ImageConfigFile['config']>,
  labels: Readonly<Record<string, string>>,
): ImageConfigFile['config'] {
  // Clients send labels in any order, which must not change the image's id.
  const sorted = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1))
  return { ...config, Labels: { ...config.Labels, ...Object.fromEntries(sorted) } }
}
