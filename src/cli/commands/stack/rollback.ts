import { restoresSecrets, targetText } from '../../../api/engine/revision-text.ts'
import type { StackPlan } from '../../../api/engine/stack-json.ts'
import { ShoalError } from '../../../base/errors.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { printError } from '../../cli-context.ts'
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
    'keep-secrets': toggle(
      'Leave all secrets their present values; rotated ones stay anyway, unless you name a revision',
    ),
    quiet: toggle('Do not show progress', { short: 'q' }),
  },
  run: async (context, input) => {
    const { words, flags } = input
    const [name = ''] = words
    const revision = revisionNumber(words[1])
    await requireStackApi(context)
    const body = { Revision: revision, ...(flags['keep-secrets'] && { KeepSecrets: true }) }
    printKeptFolders(context, await stackServices(context, name))
    if (!flags['dry-run']) await awaitJobs(context, name)
    const plan = (await context.api().post(stackPath(name, 'rollback'), body, { plan: true })) as StackPlan
    if (flags['keep-secrets'] && plan.Target === undefined)
      throw new ShoalError(
        'not-implemented',
        'managers-outdated',
        '--keep-secrets needs Shoal 0.5.0 or later on the managers',
      )
    if (plan.Target !== undefined)
      printError(context, printableLine(`The stack ${name} returns to ${targetText(plan.Target)}`))
    if (flags['dry-run']) {
      showPlan(context, plan, undefined)
      if (restoresSecrets(plan)) printError(context, 'To keep the present values of secrets, add --keep-secrets')
      return
    }
    await confirmPorts(context, plan.Ports, flags.yes)
    await rollbackStack(context, name, body, { wait: shouldWait(context, input), quiet: flags.quiet })
  },
})
