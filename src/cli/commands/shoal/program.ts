import { ShoalError } from '../../../base/errors.ts'
import { command, type Command } from '../../command/command.ts'

const DOWN_TEXT =
  'down must be the first argument, and stops everything on this host. To remove an application: shoal stack rm NAME'

export const PROGRAM_EXAMPLES = {
  daemon: ['sudo shoal daemon', 'shoal daemon --validate --config-file ./daemon.json'],
  down: ['sudo shoal down'],
  demo: ['sudo shoal demo', 'sudo shoal demo --stop  # removes the demo cluster'],
} as const

/** A stub for help. deploy/bin/shoal runs the real command as a separate program if it is the first argument. */
export function programCommand(name: keyof typeof PROGRAM_EXAMPLES): Command {
  return command({
    usage: name === 'demo' ? '[--stop]' : `[OPTIONS]   ('shoal ${name} --help' lists them)`,
    examples: PROGRAM_EXAMPLES[name],
    words: [0],
    flags: {},
    run: async () => {
      throw new ShoalError(
        'invalid-argument',
        'bad-usage',
        name === 'down' ? DOWN_TEXT : `${name} must be the first argument: shoal ${name}`,
      )
    },
  })
}
