import { relative } from 'node:path'
import { ShoalError } from '../../base/errors.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { texts, type FlagValues } from '../command/flag.ts'
import { composeVariables, findComposeFiles } from '../../compose/load/find-files.ts'
import { loadStack, type LoadOptions } from '../../compose/load/load-stack.ts'
import type { StackModel } from '../../compose/model.ts'
import { SECRET_COMMAND_FLAG, secretCommands } from './project/secret-commands.ts'
import { sopsFilesOf } from './sops-files.ts'

/** Flags of all commands that read stack files. */
export const STACK_FILE_FLAGS = {
  'compose-file': texts(
    'Path of a Compose file, or - for standard input; several are merged in order (default: compose.yaml)',
    {
      short: 'c',
      value: 'strings',
    },
  ),
  ...SECRET_COMMAND_FLAG,
  'env-file': texts('Read variables for the stack file from this file', { value: 'file' }),
  profile: texts('Also deploy the services of this profile', { value: 'name' }),
}

/**
 * Loads the stack files of the flags. Prints warnings to standard error.
 * @throws ShoalError `bad-stack-file` with all faults; `bad-flag` without a file
 */
export async function loadForCommand(
  context: CliContext,
  flags: FlagValues<typeof STACK_FILE_FLAGS>,
  options: Pick<LoadOptions, 'keepsVariables' | 'omitsData'> = {},
): Promise<StackModel> {
  const sops = sopsFilesOf(context)
  const files = await sops.run(() => stackFiles(context, flags))
  if (flags['compose-file'].length === 0) printError(context, `Using ${files.join(' and ')}`)
  const model = await loadStack({
    files,
    folder: process.cwd(),
    environment: context.environment,
    sops,
    ...options,
    ...secretCommands(context, flags),
    ...(files.includes('-') ? { stdin: await readStdin(context) } : {}),
    ...(flags['env-file'].length === 0 ? {} : { envFiles: flags['env-file'] }),
    ...(flags.profile.length === 0 ? {} : { profiles: flags.profile }),
  })
  for (const warning of model.warnings) printError(context, warning)
  return model
}

/** The files of the flags, else those that Compose would read. @throws ShoalError `bad-flag` without any */
export function stackFiles(context: CliContext, flags: FlagValues<typeof STACK_FILE_FLAGS>): readonly string[] {
  if (flags['compose-file'].length > 0) return flags['compose-file'].flatMap(file => file.split(','))
  const here = process.cwd()
  const { files } = findComposeFiles(
    here,
    composeVariables(here, context.environment, flags['env-file'], sopsFilesOf(context)),
  )
  if (files.length > 0) return files.map(file => relative(here, file))
  const message = 'a stack file is required: use --compose-file (-c), since there is no compose.yaml here'
  throw new ShoalError('invalid-argument', 'bad-flag', message)
}

export async function readStdin(context: CliContext): Promise<Uint8Array> {
  const chunks: Buffer[] = []
  for await (const chunk of context.stdin) chunks.push(Buffer.from(chunk as Buffer))
  return Buffer.concat(chunks)
}
