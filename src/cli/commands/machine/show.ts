import { ShoalError } from '../../../base/errors.ts'
import { describeEndpoint, parseHost } from '../../../client/endpoint.ts'
import { resolveEndpoint } from '../../../client/resolve-endpoint.ts'
import { KnownMachines, urlOf } from '../../../machine/known-machines.ts'
import { machineStatus } from '../../../machine/machine-status.ts'
import { parseSshTarget } from '../../../machine/ssh/ssh-target.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { INSPECT_FORMAT_HELP, renderObject } from '../../output/format.ts'
import { machineDeps, namedMachine } from './machine-deps.ts'

export const STATUS_TIMEOUT_SECONDS = 10
const ONE_MACHINE = { usage: '[MACHINE]', words: [0, 1], flags: {} } as const

/** The name of the machine that the CLI currently connects to, if any. */
export async function activeMachine(context: CliContext): Promise<string | undefined> {
  const url = describeEndpoint(await resolveEndpoint(context))
  const machines = new KnownMachines(context.environment).list()
  return machines.find(machine => describeEndpoint(parseHost(urlOf(machine))) === url)?.Name
}

export const MACHINE_ACTIVE = command({
  usage: '',
  examples: ['shoal machine active'],
  words: [0, 0],
  flags: {},
  run: async context => {
    const name = await activeMachine(context)
    if (name === undefined)
      throw new ShoalError(
        'not-found',
        'no-such-machine',
        'no machine is active: choose one with "shoal context use NAME"',
      )
    print(context, name)
  },
})

export const MACHINE_INSPECT = command({
  usage: '[OPTIONS] [MACHINE]',
  examples: ['shoal machine inspect tern'],
  words: [0, 1],
  flags: { format: text(INSPECT_FORMAT_HELP, { short: 'f' }) },
  run: async (context, { words: [name], flags }) => {
    const machine = namedMachine(context, name)
    print(context, renderObject({ ...machine, URL: urlOf(machine) }, flags.format))
  },
})

export const MACHINE_IP = command({
  usage: '[MACHINE...]',
  examples: ['shoal machine ip tern gannet'],
  words: [0],
  flags: {},
  run: async (context, { words }) =>
    forEach(context, words.length > 0 ? words : [namedMachine(context, undefined).Name], async name => {
      return parseSshTarget(namedMachine(context, name).SSH).host
    }),
})

export const MACHINE_URL = command({
  ...ONE_MACHINE,
  examples: ['shoal machine url tern'],
  run: async (context, { words: [name] }) => print(context, urlOf(namedMachine(context, name))),
})

export const MACHINE_STATUS = command({
  ...ONE_MACHINE,
  examples: ['shoal machine status tern'],
  run: async (context, { words: [name] }) => {
    const { State, Error } = await machineStatus(
      namedMachine(context, name),
      STATUS_TIMEOUT_SECONDS * 1000,
      machineDeps(context),
    )
    print(context, State)
    if (Error !== '') printError(context, Error)
  },
})
