import type { StackPlan } from '../../../api/engine/stack-json.ts'
import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { rollbackStack } from '../../stack/deploy-to-shoal.ts'
import { awaitJobs } from '../../stack/watch-stack.ts'
import { printKeptFolders } from '../../stack/kept-folders.ts'
import { requireStackApi, stackPath, stackServices } from '../../stack/stack-services.ts'
import { DETACH_FLAG, shouldWait, revisionNumber, showPlan } from './stack-input.ts'
import { confirmPorts, TAKE_PORTS_FLAG } from '../../swarm/confirm-ports.ts'

export const STACK_ROLLBACK = command({
  usage: '[OPTIONS] STACK [REVISION]',
  examples: ['shoal stack rollback shop', 'shoal stack rollback --dry-run shop 3'],
  words: [1, 2],
  flags: {
    ...DETACH_FLAG,
    ...TAKE_PORTS_FLAG,
    'dry-run': toggle('Only show what would change (exit status 2 if there are changes)'),
    quiet: toggle('Do not show progress', { short: 'q' }),
  },
  run: async (context, input) => {
    const { words, flags } = input
    const [name = ''] = words
    const revision = revisionNumber(words[1])
    await requireStackApi(context)
    const body = revision === undefined ? {} : { Revision: revision }
    const readPlan = async (): Promise<StackPlan> =>
      (await context.api().post(stackPath(name, 'rollback'), body, { plan: true })) as StackPlan
    printKeptFolders(context, await stackServices(context, name))
    if (flags['dry-run']) return showPlan(context, await readPlan(), undefined)
    await awaitJobs(context, name)
    await confirmPorts(context, (await readPlan()).Ports, flags.yes)
    await rollbackStack(context, name, revision, { wait: shouldWait(context, input), quiet: flags.quiet })
  },
})
