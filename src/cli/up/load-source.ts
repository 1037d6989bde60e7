import { ShoalError } from '../../base/errors.ts'
import { composeVariables } from '../../compose/load/find-files.ts'
import { loadStack, type LoadOptions } from '../../compose/load/load-stack.ts'
import type { StackModel } from '../../compose/model.ts'
import type { CliContext } from '../cli-context.ts'
import { checkedName } from '../commands/stack/stack-input.ts'
import { readStdin } from '../stack/load-for-command.ts'
import { sopsFilesOf } from '../stack/sops-files.ts'
import { composeTextOf, type Source } from './find-source.ts'

export interface SourceOptions extends Pick<LoadOptions, 'runCommand'> {
  readonly envFiles: readonly string[]
  readonly profiles: readonly string[]
  /** The stack's name, if the user gives one. */
  readonly name: string | undefined
}

/** How the loader reads a source: as Compose does. */
export async function loadOptionsOf(
  context: CliContext,
  { files, folder, isDockerfile }: Source,
  { envFiles, profiles, name, runCommand }: SourceOptions,
): Promise<LoadOptions> {
  const { environment } = context
  const sops = sopsFilesOf(context)
  const base = envFiles.length > 0 ? process.cwd() : folder
  const given =
    name ?? (await sops.run(() => composeVariables(base, environment, envFiles, sops)))['COMPOSE_PROJECT_NAME']
  return {
    ...(isDockerfile
      ? { files: ['-'], folder, stdin: Buffer.from(composeTextOf(files[0] ?? '')) }
      : { files, folder: process.cwd(), ...(files.includes('-') && { stdin: await readStdin(context) }) }),
    environment: given ? { ...environment, COMPOSE_PROJECT_NAME: given } : environment,
    dialect: 'compose',
    sops,
    ...(envFiles.length > 0 && { envFiles }),
    ...(profiles.length > 0 && { profiles }),
    ...(runCommand !== undefined && { runCommand }),
  }
}

/** @throws ShoalError `bad-stack-file`, `bad-flag` for the name, `nothing-to-deploy` */
export async function loadSource(
  options: LoadOptions,
): Promise<{ readonly stack: string; readonly model: StackModel }> {
  const model = await loadStack(options)
  const name = options.environment['COMPOSE_PROJECT_NAME'] || model.name
  if (name === undefined)
    throw new ShoalError('invalid-argument', 'bad-flag', "the folder's name is no name for a stack; give one with -p")
  if (Object.keys(model.services).length === 0)
    throw new ShoalError(
      'not-found',
      'nothing-to-deploy',
      [...model.warnings, 'there is no service to deploy'].join('\n'),
    )
  return { stack: checkedName(name), model }
}
