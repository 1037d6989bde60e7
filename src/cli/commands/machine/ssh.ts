import { isAbsolute } from 'node:path'
import { keyArguments } from '../../../client/ssh-connection.ts'
import { KnownMachines, loginOf } from '../../../machine/known-machines.ts'
import { programMissing } from '../../../machine/ssh/run-tool.ts'
import { describeTarget, loginArguments } from '../../../machine/ssh/ssh-target.ts'
import { runProgram } from '../../../system/run-program.ts'
import type { CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { namedMachine } from './machine-deps.ts'

export const MACHINE_SSH = command({
  usage: 'MACHINE [SSH-OPTION...] [COMMAND...]',
  examples: ['shoal machine ssh tern', 'shoal machine ssh tern uptime'],
  words: [0],
  flags: {},
  endsAtWord: true,
  run: async (context, { words: [name, ...rest] }) => {
    // Drop the "--", so that ssh accepts the user's SSH options after the host name.
    const login = loginArguments(loginOf(namedMachine(context, name))).filter(word => word !== '--')
    await runInTerminal(context, 'ssh', [...login, ...rest])
  },
})

export const MACHINE_SCP = command({
  usage: '[OPTIONS] [MACHINE:]PATH [MACHINE:]PATH',
  examples: ['shoal machine scp shop.sql tern:/tmp/', 'shoal machine scp -r tern:/etc/shoal .'],
  words: [2, 2],
  flags: {
    delta: toggle('Send only differences, with rsync', { short: 'd' }),
    quiet: toggle('Show no progress', { short: 'q' }),
    recursive: toggle('Copy directories', { short: 'r' }),
  },
  run: async (context, { words, flags }) => {
    const known = new KnownMachines(context.environment)
    const places = words.map(word => {
      const [, name, path = word] = isAbsolute(word) ? [] : (/^([^/:]+):(.*)$/s.exec(word) ?? [])
      return { target: name === undefined ? undefined : loginOf(known.get(name)), path }
    })
    const ports = new Set(places.flatMap(({ target }) => (target === undefined ? [] : [target.port])))
    if (ports.size > 1) throw badUsage('the machines have different SSH ports: copy to this computer first')
    const [port] = ports
    const paths = places.map(({ target, path }) => {
      if (target === undefined) return path
      const { port: _port, ...login } = target
      return `${describeTarget(login)}:${path}`
    })
    const options = [...(flags.recursive ? ['-r'] : []), ...(flags.quiet ? ['-q'] : [])]
    const keys = places.flatMap(({ target }) => keyArguments(target?.keyFile))
    const login = [...keys, ...(port === undefined ? [] : [flags.delta ? '-p' : '-P', `${port}`])]
    // rsync splits its command at spaces, and takes a doubled quote as a quote.
    const shell = ['ssh', ...login].map(word => (/[\s'"]/.test(word) ? `'${word.replaceAll("'", "''")}'` : word))
    const loginOptions = flags.delta && login.length > 0 ? ['-e', shell.join(' ')] : login
    await runInTerminal(context, flags.delta ? 'rsync' : 'scp', [...options, ...loginOptions, '--', ...paths])
  },
})

async function runInTerminal(context: CliContext, program: string, args: readonly string[]): Promise<void> {
  const { status } = await runProgram([program, ...args], { stdio: 'inherit', environment: context.environment }).catch(
    (error: unknown) => {
      throw programMissing(program, error)
    },
  )
  context.setExitCode(status)
}
