import { SECRET_BYTES_MAX } from '../../../api/swarm/validate-blob-spec.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import type { LoadOptions } from '../../../compose/load/load-stack.ts'
import { isStartError, runProgram } from '../../../system/run-program.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { toggle, type FlagValues } from '../../command/flag.ts'

export const SECRET_COMMAND_FLAG = {
  'no-secret-commands': toggle("Refuse secrets with x-command, which runs the file's programs on this computer"),
}
/** A line end after the data does not count. */
const OUTPUT_BYTES_MAX = SECRET_BYTES_MAX + 2

/** Lets the loader run `x-command` of secrets, unless the flag forbids it. */
export function secretCommands(
  context: CliContext,
  flags: FlagValues<typeof SECRET_COMMAND_FLAG>,
): Pick<LoadOptions, 'runCommand'> {
  return flags['no-secret-commands']
    ? {}
    : { runCommand: async (words, folder) => runForSecret(context, words, folder) }
}

/** @throws ShoalError `secret-command-failed` */
export async function runForSecret(context: CliContext, words: readonly string[], folder: string): Promise<Uint8Array> {
  const [program = ''] = words
  const failure = (text: string): Error => new ShoalError('failed-precondition', 'secret-command-failed', text)
  // Arguments may have tokens from variables.
  printError(context, `Running ${program} for a secret`)
  // On a terminal a vault may ask for its password.
  const isAttended = context.stdin.isTTY === true
  const { status, endedBy, stdout, stderr } = await runProgram(words, {
    folder,
    environment: context.environment,
    signal: context.signal,
    stdio: isAttended ? ['inherit', 'pipe', 'inherit'] : ['ignore', 'pipe', 'pipe'],
    stdoutBytesMax: OUTPUT_BYTES_MAX,
    stdoutEncoding: 'latin1',
  }).catch((error: unknown) => {
    if (!isStartError(error)) throw error
    const shell = process.platform === 'win32' ? 'cmd /c …' : "sh -c '…'"
    throw failure(`cannot start ${program} (${messageOf(error)}); if it needs a shell, write ${shell}`)
  })
  if (status === 0 || stdout.length > OUTPUT_BYTES_MAX) return Buffer.from(stdout, 'latin1')
  const end = endedBy === undefined ? `ended with status ${status}` : `was ended by ${endedBy}`
  throw failure(`${program} ${end}${stderr === '' ? '' : `: ${stderr}`}`)
}
