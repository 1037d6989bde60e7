import { TROUBLE_KINDS } from '../../../api/swarm/trouble/new-trouble.ts'
import { withInterruptNote } from '../../../base/unfinished.ts'
import { patchMachines } from '../../../machine/patch/patch-machines.ts'
import { confirm } from '../../ask.ts'
import { command } from '../../command/command.ts'
import { duration, texts, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { machineDeps, namedOrAllMachines, RUN_AGAIN } from './machine-deps.ts'

const EXIT_HAS_WORK = 2
const TIMEOUT_MS = 30 * 60_000
const TIMEOUT_MIN_MS = 10_000

export const MACHINE_PATCH = command({
  usage: '[OPTIONS] [MACHINE|CLUSTER...]',
  examples: ['shoal machine patch --dry-run', 'shoal machine patch', 'shoal machine patch --no-reboot puffin'],
  words: [0],
  flags: {
    'dry-run': toggle('Only show what would be done; exit with 2 if there is anything'),
    ignore: texts('Continue despite a trouble, given by its kind or ID', { value: 'trouble' }),
    'no-reboot': toggle('Never reboot'),
    reboot: toggle('Also reboot the machines that do not need it'),
    timeout: duration('Timeout for a drain, and for the services to recover after each node (default 30m)'),
    yes: toggle('Do not ask when a reboot interrupts services', { short: 'y' }),
  },
  run: async (context, { words, flags }) => {
    if (flags.reboot && flags['no-reboot']) throw badUsage('--reboot and --no-reboot exclude each other')
    const timeoutMs = flags.timeout === undefined ? TIMEOUT_MS : flags.timeout / 1e6
    if (timeoutMs < TIMEOUT_MIN_MS) throw badUsage('--timeout must be 10s or more')
    const options = {
      reboot: flags.reboot ? 'always' : flags['no-reboot'] ? 'never' : 'needed',
      isDryRun: flags['dry-run'],
      ignored: readIgnored(flags.ignore),
      timeoutMs,
      confirm: async (): Promise<boolean> => {
        const isAgreed = flags.yes || (await confirm(context, 'Go on?'))
        if (!isAgreed) context.setExitCode(1)
        return isAgreed
      },
    } as const
    const hasWork = await withInterruptNote(context.signal, options.isDryRun ? '' : RUN_AGAIN, async () =>
      patchMachines(namedOrAllMachines(context, words), options, machineDeps(context)),
    )
    if (hasWork && options.isDryRun) context.setExitCode(EXIT_HAS_WORK)
  },
})

function readIgnored(given: readonly string[]): readonly string[] {
  const words = given.flatMap(each => each.split(',')).map(word => word.trim())
  const unknown = words.find(word => !TROUBLE_KINDS.some(kind => word === kind || word.startsWith(`${kind}/`)))
  if (unknown === undefined) return words
  throw badUsage(`--ignore takes the id of a trouble, or one of ${TROUBLE_KINDS.join(', ')}; not "${unknown}"`)
}
