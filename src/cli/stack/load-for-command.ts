import { ShoalError } from '../../base/errors.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { texts, type FlagValues } from '../command/flag.ts'
import { loadStack, type LoadOptions } from '../../compose/load/load-stack.ts'
import type { StackModel } from '../../compose/model.ts'

/** Flags of all commands that read stack files. */
export const STACK_FILE_FLAGS = {
  'compose-file': texts('Path of a Compose file, or - for standard input; several are merged in order', {
    short: 'c',
    value: 'strings',
  }),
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
  const files = flags['compose-file'].flatMap(file => file.split(','))
  if (files.length === 0)
    throw new ShoalError('invalid-argument', 'bad-flag', 'a stack file is required: use --compose-file (-c)')
  const model = await loadStack({
    files,
    folder: process.cwd(),
    environment: context.environment,
    ...options,
    ...(files.includes('-') ? { stdin: await readStdin(context) } : {}),
    ...(flags['env-file'].length === 0 ? {} : { envFiles: flags['env-file'] }),
    ...(flags.profile.length === 0 ? {} : { profiles: flags.profile }),
  })
  for (const warning of model.warnings) printError(context, warning)
  return model
}

async function readStdin(context: CliContext): Promise<Uint8Array> {
  const chunks: Buffer[] = []
  for await (const chunk of context.stdin) chunks.push(Buffer.from(chunk as Buffer))
  return Buffer.concat(chunks)
}
