import { basename } from 'node:path'
import { shellQuote } from '../../../client/shell-quote.ts'
import { KnownMachines, urlOf } from '../../../machine/known-machines.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { namedMachine } from './machine-deps.ts'

interface Shell {
  readonly set: (name: string, value: string) => string
  readonly unset: (name: string) => string
}

const POSIX: Shell = { set: (name, value) => `export ${name}=${shellQuote(value)}`, unset: name => `unset ${name}` }
const SHELLS: Readonly<Record<string, Shell>> = {
  sh: POSIX,
  bash: POSIX,
  zsh: POSIX,
  fish: { set: (name, value) => `set -gx ${name} ${shellQuote(value)};`, unset: name => `set -e ${name};` },
  tcsh: { set: (name, value) => `setenv ${name} ${shellQuote(value)};`, unset: name => `unsetenv ${name};` },
  powershell: {
    set: (name, value) => `$Env:${name} = '${value.replaceAll("'", "''")}'`,
    unset: name => `Remove-Item Env:\\${name} -ErrorAction SilentlyContinue`,
  },
}
const SWARM_FLAG = toggle("Use a manager of the machine's cluster")

function addressOf(
  context: CliContext,
  name: string | undefined,
  usesClusterAddress: boolean,
): { name: string; url: string } {
  const clusters = new KnownMachines(context.environment).clusters()
  const named = clusters.find(cluster => cluster.name === name)
  if (named !== undefined) return named
  const machine = namedMachine(context, name)
  const found = usesClusterAddress
    ? clusters.find(each => each.name === machine.Cluster)
    : { name: machine.Name, url: urlOf(machine) }
  if (found === undefined) throw badUsage(`--swarm: ${machine.Name} is in no cluster`)
  return found
}

export const MACHINE_ENV = command({
  usage: '[OPTIONS] [MACHINE|CLUSTER]',
  examples: ['eval "$(shoal machine env tern)"', 'eval "$(shoal machine env --unset)"'],
  words: [0, 1],
  flags: {
    shell: text(`Syntax of the commands: ${Object.keys(SHELLS).join(', ')} (default: by $SHELL)`),
    swarm: SWARM_FLAG,
    unset: toggle('Unset the variables instead', { short: 'u' }),
  },
  run: async (context, { words: [word], flags }) => {
    if (flags.shell !== undefined && !Object.hasOwn(SHELLS, flags.shell))
      throw badUsage(`--shell: "${flags.shell}" is not one of ${Object.keys(SHELLS).join(', ')}`)
    const shell = context.environment['SHELL'] ?? (process.platform === 'win32' ? 'powershell' : '')
    const { set, unset } = SHELLS[flags.shell ?? basename(shell)] ?? POSIX
    if (flags.unset) return print(context, ['DOCKER_HOST', 'DOCKER_MACHINE_NAME'].map(unset).join('\n'))
    const { name, url } = addressOf(context, word, flags.swarm)
    print(context, [set('DOCKER_HOST', url), set('DOCKER_MACHINE_NAME', name)].join('\n'))
  },
})

export const MACHINE_CONFIG = command({
  usage: '[OPTIONS] [MACHINE|CLUSTER]',
  examples: ['docker $(shoal machine config tern) ps'],
  words: [0, 1],
  flags: { swarm: SWARM_FLAG },
  run: async (context, { words: [word], flags }) => print(context, `-H=${addressOf(context, word, flags.swarm).url}`),
})
