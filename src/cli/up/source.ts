/** Finds and loads the Compose files or the Dockerfile to deploy. */
import { existsSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { ShoalError } from '../../base/errors.ts'
import type { Environment } from '../../compose/load/environment.ts'
import { composeVariables, findComposeFiles, findDockerfile } from '../../compose/load/find-files.ts'
import { loadStack, type LoadOptions } from '../../compose/load/load-stack.ts'
import { previewEnvFile } from '../../compose/load/preview-env.ts'
import type { StackModel } from '../../compose/model.ts'
import { withPreStartJobs } from '../../compose/project/pre-start.ts'
import type { SopsFiles } from '../../compose/sops/sops-files.ts'
import type { CliContext } from '../cli-context.ts'
import { badUsage } from '../command/parse.ts'
import { checkedName } from '../commands/stack/stack-input.ts'
import { readStdin, sopsFilesOf } from '../stack/load-for-command.ts'
import { askGit } from '../stack/read-person.ts'
import { chooseEnvFiles, readComposeSettings, type ComposeSettings } from './compose-settings.ts'

/** The service name used when the folder has only a Dockerfile. */
const DOCKERFILE_SERVICE = 'web'
const DOCKERFILE = /^(docker|container)file(\.(?!ya?ml$)[^.]+)?$|\.dockerfile$/i
const UNUSED_ENV_FILE_WARNING =
  'The container gets no variables from .env. To pass them, write a compose.yaml with ' +
  `services: {${DOCKERFILE_SERVICE}: {build: ., env_file: .env}}`

/** What is deployed: Compose files, or else a Dockerfile. */
export interface Source {
  /** Absolute paths, or "-". */
  readonly files: readonly string[]
  readonly isDockerfile: boolean
  /** The base folder for relative paths. */
  readonly folder: string
  readonly warnings: readonly string[]
}

/** @throws ShoalError `nothing-to-deploy` */
export function findSource(
  workingFolder: string,
  environment: Environment,
  given: {
    readonly files: readonly string[]
    readonly envFiles: readonly string[]
    readonly sops?: SopsFiles
    readonly projectDirectory?: string | undefined
  },
): Source {
  const here = resolve(workingFolder, given.projectDirectory ?? '')
  if (given.files.length > 0) {
    const source = sourceOf(workingFolder, given.files)
    if (given.projectDirectory === undefined || source.folder === here) return source
    throw badUsage(
      '--project-directory must be the folder of the first file; to use another, pipe the file into "-f -" there',
    )
  }
  const variables = composeVariables(
    here,
    environment,
    chooseEnvFiles(
      environment,
      given.envFiles.map(file => relative(here, resolve(workingFolder, file))),
    ),
    given.sops,
  )
  const { files, ignored } = findComposeFiles(here, variables)
  const dockerfile = findDockerfile(here)
  const [first] = files
  if (first === undefined && dockerfile !== undefined) return sourceOf(here, [dockerfile])
  if (first === undefined)
    throw nothingToDeploy(
      `there is no compose.yaml and no Dockerfile in ${here}; name a file with -f, or change the folder`,
    )
  if (dockerfile !== undefined && dirname(first) !== here && !variables['COMPOSE_FILE'])
    throw nothingToDeploy(
      'this folder has a Dockerfile, and one above it a Compose file. Say which to deploy: ' +
        `shoal up -f ${basename(dockerfile)}, or shoal up -f ${relative(here, first)}`,
    )
  const warnings = ignored.map(file => `${relative(here, file)} is not read, since another file takes precedence`)
  return { ...sourceOf(here, files), warnings }
}

/** Generates a Compose file for a folder with only a Dockerfile. Ports are added after the build, from EXPOSE. */
function composeTextOf(dockerfile: string): string {
  const service = {
    build: { context: '.', dockerfile: basename(dockerfile).replaceAll('$', '$$$$') },
    init: true,
  }
  return JSON.stringify({ services: { [DOCKERFILE_SERVICE]: service } })
}

function sourceOf(here: string, given: readonly string[]): Source {
  const files = given.map(file => (file === '-' ? file : resolve(here, file)))
  const [first = '-'] = files
  const isDockerfile = files.length === 1 && DOCKERFILE.test(basename(first))
  const folder = first === '-' ? here : dirname(first)
  const warnings = isDockerfile && existsSync(join(folder, '.env')) ? [UNUSED_ENV_FILE_WARNING] : []
  return { files, isDockerfile, folder, warnings }
}

function nothingToDeploy(message: string): ShoalError {
  return new ShoalError('not-found', 'nothing-to-deploy', message)
}

export interface SourceOptions extends Pick<LoadOptions, 'runCommand'> {
  readonly envFiles: readonly string[]
  readonly profiles: readonly string[]
  /** The stack's name, if the user gives one. */
  readonly name: string | undefined
  readonly isPreview?: boolean
}

/** The loader options that read a source the way Docker Compose does. */
export async function loadOptionsOf(
  context: CliContext,
  { files, folder, isDockerfile }: Source,
  { envFiles: flags, profiles, name, runCommand, isPreview }: SourceOptions,
): Promise<LoadOptions & { readonly settings: ComposeSettings }> {
  const { environment } = context
  const sops = sopsFilesOf(context)
  const envFiles = chooseEnvFiles(environment, flags)
  const base = envFiles === undefined ? folder : process.cwd()
  const variables = await sops.run(() => composeVariables(base, environment, envFiles, sops))
  const given = name ?? variables['COMPOSE_PROJECT_NAME']
  // COMPOSE_ENV_FILES names the production files. A preview reads their preview variants, as it does for .env.
  const previewEnvFiles = envFiles?.map(previewEnvFile).filter(file => existsSync(file))
  const commit = variables['SHOAL_COMMIT'] === undefined && (await askGit(context, folder, 'rev-parse', 'HEAD'))
  return {
    settings: readComposeSettings(environment, variables),
    ...(isDockerfile
      ? { files: ['-'], folder, stdin: Buffer.from(composeTextOf(files[0] ?? '')) }
      : { files, folder: process.cwd(), ...(files.includes('-') && { stdin: await readStdin(context) }) }),
    environment: {
      ...environment,
      ...(given && { COMPOSE_PROJECT_NAME: given }),
      ...(commit && { SHOAL_COMMIT: commit }),
    },
    dialect: 'compose',
    sops,
    ...(envFiles && { envFiles: isPreview === true && flags.length === 0 ? previewEnvFiles : envFiles }),
    ...(profiles.length > 0 && { profiles }),
    ...(runCommand !== undefined && { runCommand }),
  }
}

/** @throws ShoalError `bad-stack-file`, `bad-flag` for the name, `nothing-to-deploy` */
async function loadSource(options: LoadOptions): Promise<{ readonly stack: string; readonly model: StackModel }> {
  const model = await loadStack(options)
  const name = options.environment['COMPOSE_PROJECT_NAME'] || model.name
  if (name === undefined)
    throw new ShoalError(
      'invalid-argument',
      'bad-flag',
      "the folder's name is not a valid stack name; give one with -p",
    )
  if (Object.keys(model.services).length === 0)
    throw new ShoalError(
      'not-found',
      'nothing-to-deploy',
      [...model.warnings, 'there is no service to deploy'].join('\n'),
    )
  return { stack: checkedName(name), model: withPreStartJobs(model, name) }
}

/**
 * Loads a project. As under Compose, a service named on the command line is deployed even if its profile is not active.
 */
export async function loadWithNamedServices(
  options: LoadOptions,
  named: readonly string[],
): ReturnType<typeof loadSource> {
  if (named.length === 0) return loadSource(options)
  const { services } = await loadStack({ ...options, omitsData: true })
  return loadSource(named.every(name => Object.hasOwn(services, name)) ? options : { ...options, profiles: ['*'] })
}
