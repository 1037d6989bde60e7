import { hasCode } from '../../../base/errors.ts'
import { withUnfinishedNote } from '../../../base/unfinished.ts'
import { machineProblem } from '../../../machine/machine-deps.ts'
import { powerMachine, restartMachine } from '../../../machine/power-machine.ts'
import { removeMachines } from '../../../machine/remove-machines.ts'
import { upgradeMachines } from '../../../machine/upgrade-machines.ts'
import { confirm } from '../../ask.ts'
import { command, type Command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { machineDeps, namedMachine, namedMachines, namedOrAllMachines, PACKAGE_FLAG } from './machine-deps.ts'

export function powerCommand(action: 'start' | 'stop' | 'kill' | 'restart'): Command {
  return command({
    usage: 'MACHINE [MACHINE...]',
    examples: [`shoal machine ${action} puffin`],
    words: [1],
    flags: {},
    run: async (context, { words }) => {
      let current = ''
      let timedOutMachine: string | undefined
      const act = async (name: string): Promise<string> => {
        // Once a restarted machine has not come back, restart no others: if they are managers, that could cost the
        // quorum.
        if (timedOutMachine !== undefined)
          throw machineProblem(`${name}: not restarted, because ${timedOutMachine} has not come back`)
        const [machine, deps] = [namedMachine(context, (current = name)), machineDeps(context)]
        try {
          await (action === 'restart' ? restartMachine(machine, deps) : powerMachine(machine, action, deps))
        } catch (error) {
          if (action === 'restart' && hasCode(error, 'machine-timeout')) timedOutMachine = name
          throw error
        }
        return name
      }
      const describe = (): string => {
        if (!context.signal.aborted) return ''
        const rest = words.slice(words.indexOf(current) + 1)
        const next = rest.length === 0 ? '' : `\nTo continue: shoal machine ${action} ${rest.join(' ')}`
        const verb = action === 'kill' ? 'power off' : action
        return `${current} may still ${verb}: "shoal machine ls" shows its state.${next}`
      }
      await withUnfinishedNote(describe, async () => forEach(context, words, act))
    },
  })
}

export const MACHINE_REMOVE = command({
  usage: '[OPTIONS] MACHINE|CLUSTER...',
  examples: ['shoal machine rm puffin'],
  words: [1],
  flags: {
    force: toggle('Continue if a machine or its cluster is unreachable; implies --yes', { short: 'f' }),
    yes: toggle('Do not ask for confirmation', { short: 'y' }),
  },
  run: async (context, { words, flags }) => {
    const ask = async (plan: readonly string[]): Promise<boolean> => {
      const isAgreed = flags.yes || flags.force || (await confirm(context, `${plan.join('\n')}\nGo on?`))
      if (!isAgreed) context.setExitCode(1)
      return isAgreed
    }
    await removeMachines(namedMachines(context, words), { isForced: flags.force, confirm: ask }, machineDeps(context))
  },
})

export const MACHINE_UPGRADE = command({
  usage: '[OPTIONS] [MACHINE|CLUSTER...]',
  examples: ['shoal machine upgrade', 'shoal machine upgrade --package ./shoal.deb puffin'],
  words: [0],
  flags: { package: PACKAGE_FLAG, force: toggle('Install an older package that cannot start all services') },
  run: async (context, { words, flags }) => {
    const options = { packageFiles: flags.package, isForced: flags.force }
    await upgradeMachines(namedOrAllMachines(context, words), options, machineDeps(context))
  },
})
