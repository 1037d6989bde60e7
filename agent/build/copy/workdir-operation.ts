import { lutimes } from 'node:fs/promises'
import { posix } from 'node:path'
import { messageOf, hasCode, ShoalError } from '../../../src/base/errors.ts'
import { expandWord } from '../../dockerfile/expand-word.ts'
import { shellOf, visibleVariables, workdirPath, type StageConfig } from '../../dockerfile/metadata.ts'
import { SOURCE_DATE, sourceDateMs } from '../../dockerfile/source-date.ts'
import { pathOf } from '../../engine/files/file-name.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import { resolveInOwnRoot } from '../../engine/runtime/path-in-root.ts'
import { openStep, type BuildSession } from '../build-session.ts'
import type { Operation, Scope } from '../interpreter/operation.ts'
import { ownerOf } from './copy-owner.ts'
import { makeDirectories } from './make-directories.ts'

interface Workdir {
  readonly path: string
  /** The owner of new directories; '' skips the chown. */
  readonly user: string
  /** The timestamp of new directories, if the build sets SOURCE_DATE_EPOCH. */
  readonly dateMs: number | undefined
}

/** WORKDIR: sets the working directory, and creates it if the layers lack it. */
export function workdirOperation(
  written: string,
  { stage, args, escape, dialect, request }: Scope,
): { readonly stage: StageConfig; readonly operation: Operation } {
  const { config } = stage
  const path = workdirPath(config.WorkingDir, expandWord(written, visibleVariables(config, args), escape), args.rules)
  const workdir: Workdir = dialect.workdirAsRoot
    ? { path, user: 'root', dateMs: undefined }
    : {
        path,
        user: config.User ?? '',
        dateMs: sourceDateMs(request.buildArgs[SOURCE_DATE] ?? args.globals().get(SOURCE_DATE)),
      }
  const operation: Operation = {
    history: `WORKDIR ${path}`,
    inputs: [],
    prepare: async session => ({
      // The inputs of the cache key.
      facts: ['workdir', workdir],
      isLinked: false,
      createdBy: [...shellOf(config), '#(nop)', `WORKDIR ${path}`].join(' '),
      // `createdBy` identifies the step, so an image's history can serve as its cache.
      isToldByHistory: true,
      run: async ({ layers }) => (path === '/' ? undefined : makeWorkdir(workdir, layers, session)),
      [Symbol.asyncDispose]: async () => undefined,
    }),
  }
  return { stage: { ...stage, config: { ...config, WorkingDir: path } }, operation }
}

async function makeWorkdir(
  { path, user, dateMs }: Workdir,
  layers: readonly string[],
  session: BuildSession,
): Promise<Layer | undefined> {
  await using step = await openStep(session, layers)
  const owner = user === '' ? undefined : ownerOf(user, step.root, { copiesAsRoot: false })
  const made = await makeDirectories(resolveInOwnRoot(step.root, posix.resolve(path)), { owner }).catch(
    (cause: unknown) => {
      if (!hasCode(cause, 'not-a-directory')) throw cause
      throw new ShoalError('invalid-argument', 'not-a-directory', messageOf(cause).replace(step.root, ''), { cause })
    },
  )
  if (dateMs !== undefined) for (const each of made) await lutimes(pathOf(each), new Date(dateMs), new Date(dateMs))
  return await step.keep()
}
