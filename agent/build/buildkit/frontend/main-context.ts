import type { BuildDefinition } from '../../../../src/api/generated/buildkit/gateway.ts'
import type { ContextFolder } from '../../../../src/api/engine/build-request.ts'
import { definitionText, readDefinitionFile } from '../../contexts/definition-files.ts'
import type { ClientBuild } from '../control/client-builds.ts'
import type { LoadedDockerfile } from './check-definition.ts'
import { sourceOf } from './llb-definition.ts'
import type { FrontendOptions } from './frontend-request.ts'
import { openAddress, openSource, type FolderDeps } from './open-folder.ts'
import { noDockerfile, readClientDockerfile, spellingsOf } from './read-definition.ts'

export interface MainContextDeps extends FolderDeps {
  readonly build: ClientBuild
  readonly inputs: Readonly<Record<string, BuildDefinition>>
}

/**
 * Reads a build's Dockerfile, and fetches its context unless that is a folder on the client.
 * @returns the Dockerfile, and the fetched context if any, which the caller must dispose
 */
export async function openMainContext(
  options: FrontendOptions,
  deps: MainContextDeps,
  signal: AbortSignal,
): Promise<{ readonly definition: LoadedDockerfile; readonly folder?: ContextFolder }> {
  const { filename = '', context: address = '', dockerfilekey } = options
  const name = filename === '' ? 'Dockerfile' : filename
  const input = deps.inputs['context']
  if (address === '' && input === undefined)
    return { definition: await readClientDockerfile(name, { ...deps, options }, true, signal) }
  const step = deps.build.progress.begin(`[internal] load remote build context`)
  let folder: ContextFolder | undefined
  try {
    folder =
      input === undefined
        ? await openAddress(address, deps, { keepsGitDir: keepsGitDir(options), dockerfile: name }, signal)
        : await openSource(sourceOf(input), deps, signal)
    step.end()
    // Even with a remote context, the Dockerfile may come from the client (-f).
    if (dockerfilekey !== undefined)
      return { folder, definition: await readClientDockerfile(name, deps, false, signal) }
    return { folder, definition: { text: await dockerfileIn(folder.root, name), excludes: [], step } }
  } catch (error) {
    step.end((error as Error).message)
    await folder?.[Symbol.asyncDispose]()
    throw error
  }
}

/** An archive or a repository is used as it is: a .dockerignore in it has no effect. */
async function dockerfileIn(root: string, name: string): Promise<string> {
  for (const spelling of spellingsOf(name)) {
    const bytes = await readDefinitionFile(root, spelling)
    if (bytes !== undefined) return definitionText(name, bytes)
  }
  throw noDockerfile(name)
}

export function keepsGitDir(options: FrontendOptions): boolean {
  return /^(1|t|true)$/i.test(options['build-arg:BUILDKIT_CONTEXT_KEEP_GIT_DIR'] ?? '')
}
