import { posix } from 'node:path'
import { DOCKERFILE_OPTION, DOCKERIGNORE_OPTION } from '../../../../src/api/engine/pushed-image-json.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import {
  checkDefinitionSize,
  DEFINITION_BYTES_MAX,
  definitionText,
  ignorePatterns,
} from '../../contexts/definition-files.ts'
import type { ClientBuild } from '../control/client-builds.ts'
import type { BuildClient } from '../session/client-session.ts'
import { folderSender } from '../session/receive-files.ts'
import { SmallFiles } from '../session/small-files.ts'
import type { LoadedDockerfile } from './check-definition.ts'
import type { FrontendOptions } from './frontend-request.ts'
import type { FolderDeps } from './open-folder.ts'

const IGNORE_FILE = '.dockerignore'

/** Reads the Dockerfile and ignore patterns from the client. NAME.dockerignore takes precedence over .dockerignore. */
export async function readClientDockerfile(
  name: string,
  {
    build,
    ownerOf,
    options = {},
  }: Pick<FolderDeps, 'ownerOf'> & { readonly build: ClientBuild; readonly options?: FrontendOptions },
  hasClientContext: boolean,
  signal: AbortSignal,
): Promise<LoadedDockerfile> {
  const step = build.progress.begin(`[internal] load build definition from ${name}`)
  try {
    const [names, dockerfileIgnoreName] = [spellingsOf(name), `${name}${IGNORE_FILE}`]
    // ownerOf() finds the client session that serves the named folder.
    const sender = folderSender(await ownerOf('dockerfile'), 'dockerfile', signal)
    const { [DOCKERFILE_OPTION]: dockerfile, [DOCKERIGNORE_OPTION]: ignore = '' } = options
    if (dockerfile) {
      const inline = {
        text: inlineText(name, dockerfile),
        excludes: ignorePatterns(inlineText(IGNORE_FILE, ignore)),
        step,
      }
      step.end()
      return inline
    }
    using files = await SmallFiles.open(sender, [...names, dockerfileIgnoreName])
    const text = await readText(files, names.find(each => files.sizeOf(each) !== undefined) ?? name)
    if (text === undefined) throw noDockerfile(name, files.isDirectory(name) ? 'is a directory' : undefined)
    const dockerfileIgnoreText = hasClientContext ? await readText(files, dockerfileIgnoreName) : ''
    const excludes =
      dockerfileIgnoreText === undefined
        ? await readIgnore(await ownerOf('context'), 'context', signal)
        : ignorePatterns(dockerfileIgnoreText)
    step.end()
    return { text, excludes, step }
  } catch (error) {
    step.end((error as Error).message)
    throw error
  }
}

/** The patterns in the .dockerignore of a client's folder. */
export async function readIgnore(client: BuildClient, folder: string, signal: AbortSignal): Promise<readonly string[]> {
  using files = await SmallFiles.open(folderSender(client, folder, signal), [IGNORE_FILE])
  return ignorePatterns((await readText(files, IGNORE_FILE)) ?? '')
}

/** A "Dockerfile" may also be written in lower case. */
export function spellingsOf(name: string): readonly string[] {
  return posix.basename(name) === 'Dockerfile' ? [name, posix.join(posix.dirname(name), 'dockerfile')] : [name]
}

export function noDockerfile(name: string, reason = 'no such file or directory'): ShoalError {
  const message = `failed to read dockerfile: open ${name}: ${reason}`
  return new ShoalError('unknown', 'no-dockerfile', message)
}

async function readText(files: SmallFiles, name: string): Promise<string | undefined> {
  const size = files.sizeOf(name)
  if (size === undefined) return undefined
  checkDefinitionSize(name, size)
  return definitionText(name, await files.read(name, DEFINITION_BYTES_MAX))
}

function inlineText(name: string, base64: string): string {
  const bytes = Buffer.from(base64, 'base64')
  checkDefinitionSize(name, bytes.length)
  return definitionText(name, bytes)
}
