import type { FolderSource } from '../../../src/api/engine/build-request.ts'
import type { BuildSteps } from '../../../src/api/engine/build-steps.ts'
import type { BuildArguments } from '../../dockerfile/build-arguments.ts'
import { SOURCE_DATE, sourceDateMs } from '../../dockerfile/source-date.ts'
import type { BuildSession } from '../build-session.ts'
import type { Solver } from '../solver/solver.ts'
import { addStageImage } from './add-stage-image.ts'
import { BaseImages } from './base-images.ts'
import type { DockerfileStages } from './read-stages.ts'
import { SourceFolders } from './source-folders.ts'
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
