import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { planRequest } from '../../stack/deploy-to-shoal.ts'
import { savePlan } from '../../stack/plan-file.ts'
import { formatChanges } from '../../stack/show-changes.ts'
import { requireStackApi, stackPath } from '../../stack/stack-services.ts'
import { FILE_FLAGS, readRequest, revisionNumber, showPlan, PLAN_FORMAT_HELP } from './stack-input.ts'

export const STACK_PLAN = command({
  usage: '[OPTIONS] STACK',
  examples: ['shoal stack plan -c compose.yaml shop', 'shoal stack plan -c compose.yaml --out shop.plan shop'],
  words: [1, 1],
  flags: {
    ...FILE_FLAGS,
    format: text(PLAN_FORMAT_HELP),
    out: text("Save the plan to a file for 'stack deploy --plan'; it contains the data of secrets", { value: 'file' }),
    prune: toggle('Remove services that the stack file no longer has'),
  },
  run: async (context, { words, flags }) => {
    const [name = ''] = words
    const request = await readRequest(context, name, flags)
    await requireStackApi(context)
    const plan = await planRequest(context, name, request, flags)
    if (flags.out !== undefined)
      savePlan(flags.out, { Stack: name, PlanID: plan.ID, Prune: flags.prune, Request: request })
    showPlan(context, plan, flags.format)
  },
})

export const STACK_DIFF = command({
  usage: '[OPTIONS] STACK [FROM [TO]]',
  examples: ['shoal stack diff shop 2 3', 'shoal stack diff -c compose.yaml shop'],
  words: [1, 3],
  flags: { ...FILE_FLAGS, format: text(PLAN_FORMAT_HELP) },
  run: async (context, { words, flags }) => {
    const [name = '', from, to] = words
    if (flags['compose-file'].length > 0) {
      const request = await readRequest(context, name, flags)
      await requireStackApi(context)
      return showPlan(context, await planRequest(context, name, request, { prune: true }), flags.format)
    }
    const query = { from: revisionNumber(from), to: revisionNumber(to) }
    await requireStackApi(context)
    const diff = await context.api().get(stackPath(name, 'diff'), query)
    if (flags.format === 'json') return print(context, JSON.stringify(diff))
    print(context, `From revision ${diff.From} to ${diff.To} of the stack ${name}:`)
    print(context, formatChanges(diff.Changes) || 'Nothing changed.')
  },
})
