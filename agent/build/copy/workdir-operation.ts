import { expandWord } from '../../dockerfile/expand-word.ts'
import { shellOf, visibleVariables, workdirPath, type StageConfig } from '../../dockerfile/metadata.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import { resolveInRoot } from '../../engine/runtime/path-in-root.ts'
import { openStep, type BuildSession } from '../build-session.ts'
import type { Operation, Scope } from '../interpreter/operation.ts'
import { ownerOf } from './copy-owner.ts'
import { makeDirectories } from './copy-tree.ts'

/** WORKDIR: sets the working directory, and creates it if the layers lack it. */
export function workdirOperation(
  written: string,
  { stage, args, escape, dialect }: Scope,
): { readonly stage: StageConfig; readonly operation: Operation } {
  const { config } = stage
  const path = workdirPath(config.WorkingDir, expandWord(written, visibleVariables(config, args), escape))
  const user = dialect.workdirAsRoot ? '' : (config.User ?? '')
  const operation: Operation = {
    history: `WORKDIR ${path}`,
    inputs: [],
    prepare: async session => ({
      facts: ['workdir', path, user],
      isLinked: false,
      createdBy: [...shellOf(config), '#(nop)', `WORKDIR ${path}`].join(' '),
      isToldByHistory: true,
      run: ({ layers }) => makeWorkdir(path, layers, session, user),
      [Symbol.asyncDispose]: async () => undefined,
    }),
  }
  return { stage: { ...stage, config: { ...config, WorkingDir: path } }, operation }
}

/** @param user owner of new directories; '' for root */
async function makeWorkdir(
  path: string,
  layers: readonly string[],
  session: BuildSession,
  user: string,
): Promise<Layer | undefined> {
  await using step = await openStep(session, layers)
  const owner = user === '' ? { uid: 0, gid: 0 } : await ownerOf(user, step.root, true)
  await makeDirectories(await resolveInRoot(step.root, path), owner)
  return await step.keep()
}
