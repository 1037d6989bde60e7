import { findLauncher } from '../../../client/launcher.ts'
import { runProgram } from '../../../system/run-program.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { badUsage } from '../../command/parse.ts'
import { TABLE } from '../../command-table.ts'
import { bashScript } from '../../describe/bash.ts'
import { describeCommands, flagsOfHelp, type DescribedCommand } from '../../describe/described.ts'
import { fishScript } from '../../describe/fish.ts'
import { powershellScript } from '../../describe/powershell.ts'
import { zshScript } from '../../describe/zsh.ts'

const SCRIPTS = { bash: bashScript, fish: fishScript, powershell: powershellScript, zsh: zshScript }

export const COMPLETION = command({
  usage: 'bash|zsh|fish|powershell',
  examples: [
    'shoal completion bash > ~/.local/share/bash-completion/completions/shoal',
    'shoal completion fish > ~/.config/fish/completions/shoal.fish',
  ],
  words: [1, 1],
  flags: {},
  run: async (context, { words: [shell = ''] }) => {
    if (!Object.hasOwn(SCRIPTS, shell)) throw badUsage(`unsupported shell ${shell}: use bash, zsh, fish or powershell`)
    const commands = await Promise.all((await describeCommands(TABLE)).map(withHostProgramFlags))
    print(context, SCRIPTS[shell as keyof typeof SCRIPTS](TABLE, commands).trimEnd())
  },
})

/** `daemon` and `down` are separate programs, so their flags are parsed from their help. */
async function withHostProgramFlags(described: DescribedCommand): Promise<DescribedCommand> {
  const [name = ''] = described.names
  return ['daemon', 'down'].includes(name) ? { ...described, flags: flagsOfHelp(await helpOf(name)) } : described
}

async function helpOf(name: string): Promise<string> {
  const launcher = findLauncher()
  if (launcher === undefined) return ''
  const result = await runProgram([launcher, name, '--help']).catch(() => undefined)
  return result?.status === 0 ? result.stdout : ''
}
