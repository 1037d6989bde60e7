import type { ResolveImage } from '../../../compose/convert/pin-images.ts'
import { projectFolder } from '../../../compose/load/load-stack.ts'
import type { CliContext } from '../../cli-context.ts'
import type { FlagValues } from '../../command/flag.ts'
import { warnIfFollowed } from '../../../features/follow/cli/follow-api.ts'
import { buildImages } from '../../stack/build-images.ts'
import { deployRequest, type DeployOptions } from '../../stack/deploy-to-shoal.ts'
import { stackFiles, withFilePositions } from '../../stack/load-for-command.ts'
import { readProject, storeProject, withImageNames } from '../../stack/project.ts'
import { pinRequest } from '../../stack/pin-request.ts'
import { planWhenIdle, readState, retryOutdatedPlan } from '../../up/stack-state.ts'
import { readStack, type FILE_FLAGS } from './stack-input.ts'

/** `stack deploy --build`: builds images and uploads files like `up`, but keeps the semantics of `stack deploy`. */
export async function buildAndDeploy(
  context: CliContext,
  name: string,
  flags: FlagValues<typeof FILE_FLAGS>,
  options: DeployOptions & { readonly resolveImage: ResolveImage | undefined },
): Promise<void> {
  const folder = projectFolder({ files: stackFiles(context, flags), folder: process.cwd() })
  const initialState = await readState(context, name)
  await warnIfFollowed(context, name)
  const stack = await readStack(context, name, flags, async model => {
    const project = await readProject(context, name, withImageNames(name, model), { folder, usesStackSemantics: true })
    return storeProject(context, project)
  })
  const built = await buildImages(context, name, stack.builds)
  const request = await pinRequest(context, name, stack, { ...options, built })
  await retryOutdatedPlan(async () => {
    const { plan } = await planWhenIdle(context, name, request, initialState, options)
    await deployRequest(context, name, request, { ...options, planId: plan.ID })
  }).catch((error: unknown) => {
    throw withFilePositions(error, name, stack.model)
  })
}
