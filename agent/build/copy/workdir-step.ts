import type { Layer } from '../../engine/image/layer-store.ts'
import { resolveInRoot } from '../../engine/runtime/path-in-root.ts'
import { openStep, type BuildSession } from '../build-session.ts'
import { ownerOf } from './copy-owner.ts'
import { makeDirectories } from './copy-tree.ts'

/** Creates the working directory if the layers lack it. @param user its owner; '' for root. @returns its layer */
export async function makeWorkdir(
  path: string,
  layers: readonly string[],
  session: BuildSession,
  user = '',
): Promise<Layer | undefined> {
  await using step = await openStep(session, layers)
  const owner = user === '' ? { uid: 0, gid: 0 } : await ownerOf(user, step.root, true)
  await makeDirectories(await resolveInRoot(step.root, path), owner)
  return await step.keep()
}
