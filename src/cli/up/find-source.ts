import { existsSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { ShoalError } from '../../base/errors.ts'
import { composeVariables, findComposeFiles, findDockerfile } from '../../compose/load/find-files.ts'
import type { Environment } from '../../compose/load/environment.ts'
import type { SopsFiles } from '../../compose/sops/sops-files.ts'

/** The service of a folder that has only a Dockerfile. */
export const LONE_SERVICE = 'web'
const DOCKERFILE = /^(docker|container)file(\.(?!ya?ml$)[^.]+)?$|\.dockerfile$/i
const UNUSED_ENV_FILE =
  'The container gets no variables from .env. To pass them, write a compose.yaml with ' +
  `services: {${LONE_SERVICE}: {build: ., env_file: .env}}`

/** What is deployed: Compose files, or else a Dockerfile. */
export interface Source {
  /** Absolute paths, or "-". */
  readonly files: readonly string[]
  readonly isDockerfile: boolean
  /** Where relative paths start. */
  readonly folder: string
  readonly warnings: readonly string[]
}

/** @throws ShoalError `nothing-to-deploy` */
export function findSource(
  here: string,
  environment: Environment,
  given: { readonly files: readonly string[]; readonly envFiles: readonly string[]; readonly sops?: SopsFiles },
): Source {
  if (given.files.length > 0) return sourceOf(here, given.files)
  const variables = composeVariables(here, environment, given.envFiles, given.sops)
  const { files, ignored } = findComposeFiles(here, variables)
  const dockerfile = findDockerfile(here)
  const [first] = files
  if (first === undefined && dockerfile !== undefined) return sourceOf(here, [dockerfile])
  if (first === undefined)
    throw nothing(`there is no compose.yaml and no Dockerfile in ${here}; name a file with -f, or change the folder`)
  if (dockerfile !== undefined && dirname(first) !== here && !variables['COMPOSE_FILE'])
    throw nothing(
      'this folder has a Dockerfile, and one above it a Compose file. Say which to deploy: ' +
        `shoal up -f ${basename(dockerfile)}, or shoal up -f ${relative(here, first)}`,
    )
  const warnings = ignored.map(file => `${relative(here, file)} is not read, since another file takes precedence`)
  return { ...sourceOf(here, files), warnings }
}

/** The Compose file that stands for a lone Dockerfile. Its port is known after the build. */
export function composeTextOf(dockerfile: string): string {
  const service = {
    build: { context: '.', dockerfile: basename(dockerfile).replaceAll('$', '$$$$') },
    init: true,
  }
  return JSON.stringify({ services: { [LONE_SERVICE]: service } })
}

function sourceOf(here: string, given: readonly string[]): Source {
  const files = given.map(file => (file === '-' ? file : resolve(here, file)))
  const [first = '-'] = files
  const isDockerfile = files.length === 1 && DOCKERFILE.test(basename(first))
  const folder = first === '-' ? here : dirname(first)
  const warnings = isDockerfile && existsSync(join(folder, '.env')) ? [UNUSED_ENV_FILE] : []
  return { files, isDockerfile, folder, warnings }
}

function nothing(message: string): ShoalError {
  return new ShoalError('not-found', 'nothing-to-deploy', message)
}
