import { messageOf, ShoalError } from '../../../base/errors.ts'
import { splitWords } from '../../../base/text/split-words.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import { command, type Input } from '../../../cli/command/command.ts'
import { count, text, texts, toggle } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { environmentOf } from '../../../cli/container/key-value-files.ts'
import { runExitCode } from '../../../cli/output/run-exit-code.ts'
import { consoleSize } from '../../../cli/terminal/window.ts'
import { isUnknownRoute } from '../../../client/api-client.ts'
import { hasText } from '../../../client/error-text.ts'
import type { OneOffRequestJson } from '../model.ts'
import { OneOffClient, OneOffSession, type Outcome } from './session.ts'
import { plainTextWarnings } from '../../../api/engine/secret-address.ts'

const EXIT_CLI_FAILURE = 125

const FLAGS = {
  entrypoint: text("Program to run instead of the service's entrypoint; '' for none"),
  env: texts('Set an environment variable: NAME=VALUE, or NAME to pass on its value from here', { short: 'e' }),
  'env-file': texts('Read environment variables from a file, one NAME=VALUE per line'),
  image: text("Image to run instead of the service's", { isHidden: true }),
  init: toggle('Run an init process, so that signals stop a command that has no handler for them'),
  interactive: toggle('Send standard input to the command (default true)', { short: 'i', initial: true }),
  node: text('Node to run on (default: the node with the data, else any that suits the service)'),
  'read-only-volumes': toggle('Mount volumes and host paths read-only'),
  rm: toggle('Remove the task when it ends, which always happens', { initial: true, isHidden: true }),
  slot: count('Mount the volumes of this replica (default: the first)'),
  tty: toggle('Allocate a terminal (pseudo-TTY); the task then stops when the client disconnects', { short: 't' }),
  user: text('User to run as: NAME|UID[:GROUP|GID]', { short: 'u' }),
  workdir: text('Working directory in the container', { short: 'w' }),
}

export const TASK_RUN = command({
  usage: '[OPTIONS] SERVICE COMMAND [ARG...]',
  note: "To start a scheduled service ahead of its schedule, use 'shoal service run'.",
  examples: ['shoal task run shop_web npm run migrate', 'shoal task run -it shop_web sh'],
  words: [1],
  endsAtWord: true,
  flags: FLAGS,
  run: async (context, input) => {
    const body = buildRunRequest(context, input)
    const streams = { hasTerminal: input.flags.tty, hasInput: input.flags.interactive }
    try {
      const path = `/shoal/services/${encodeURIComponent(input.words[0] ?? '')}/run` as const
      const created = await context.api().post(path, body)
      await using session = new OneOffSession(context, new OneOffClient(context, created), streams)
      if (body.Image !== undefined && created.Image !== body.Image)
        throw new ShoalError(
          'failed-precondition',
          'managers-outdated',
          'nothing was run: to run a newer image than the deployed one, upgrade the managers',
        )
      context.setExitCode(reportOutcome(context, await session.run()))
    } catch (error) {
      if (error === context.signal.reason) throw error
      const message = messageOf(error)
      printError(context, isUnknownRoute(error) ? 'this daemon has no one-off tasks: upgrade it' : message)
      context.setExitCode(hasText(message, 'startFailed') ? runExitCode(error) : EXIT_CLI_FAILURE)
    }
  },
})

function buildRunRequest(context: CliContext, { words: [, ...words], flags }: Input<typeof FLAGS>): OneOffRequestJson {
  // Accept `--` before the command, as kubectl users type it.
  const args = words[0] === '--' ? words.slice(1) : words
  if (args.length === 0 && !flags.entrypoint) throw badUsage('give the command to run, after the service')
  if (args[0]?.startsWith('-') === true && words[0] !== '--' && flags.entrypoint === undefined)
    throw badUsage(`options go before the service; to pass ${args[0]} to its entrypoint, put -- before it`)
  if (!flags.rm) throw badUsage('a one-off task is always removed when it ends')
  if (flags.tty && flags.interactive && context.stdin.isTTY !== true)
    throw badUsage('the input device is not a TTY: leave out --tty')
  const here = { environment: context.environment, folder: process.cwd() }
  const Env = environmentOf(flags['env-file'], flags.env, here)
  for (const warning of Env.flatMap(plainTextWarnings)) printError(context, `Warning: ${warning}`)
  return {
    Cmd: args,
    ...(flags.entrypoint !== undefined && { Entrypoint: parseEntrypoint(flags.entrypoint) }),
    Env,
    User: flags.user ?? '',
    WorkingDir: flags.workdir ?? '',
    Tty: flags.tty,
    OpenStdin: flags.interactive,
    ...(flags.tty && consoleSize(context)),
    Init: flags.init,
    ReadOnlyVolumes: flags['read-only-volumes'],
    Node: flags.node ?? '',
    ...(flags.image !== undefined && { Image: flags.image }),
    ...(flags.slot !== undefined && { Slot: flags.slot }),
  }
}

/** Splits --entrypoint into words, as `docker service create` and Compose do. */
function parseEntrypoint(given: string): readonly string[] {
  const words = splitWords(given, quote => {
    throw badUsage(`--entrypoint has an unclosed ${quote}`)
  })
  return words.length === 0 ? [''] : words
}

/**
 * The CLI's exit status. Fails after a disconnect if output is redirected, so that a partial dump does not look
 * complete.
 */
function reportOutcome(context: CliContext, { exitCode, wasInterrupted }: Outcome): number {
  if (!wasInterrupted) return exitCode
  printError(context, `The command ended with status ${exitCode}, but some of its input or output may be lost.`)
  return exitCode === 0 && context.stdout.isTTY !== true ? EXIT_CLI_FAILURE : exitCode
}
