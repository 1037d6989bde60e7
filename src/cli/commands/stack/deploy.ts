import { ShoalError } from '../../../base/errors.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { warnIfFollowed } from '../../../features/follow/cli/follow-api.ts'
import { printSkippedBuilds } from '../../stack/build-images.ts'
import { deployRequest } from '../../stack/deploy-to-shoal.ts'
import { readPlan } from '../../stack/plan-file.ts'
import { isShoalServer, requireStackApi, stackServices } from '../../stack/stack-services.ts'
import { watchStack } from '../../stack/watch-stack.ts'
import { deployStack } from '../../stack/deploy-to-docker.ts'
import { pinRequest } from '../../stack/pin-request.ts'
import { withFilePositions } from '../../stack/load-for-command.ts'
import {
  checkedName,
  DETACH_FLAG,
  FILE_FLAGS,
  shouldWait,
  readRequest,
  readStack,
  resolveImageOf,
} from './stack-input.ts'
import { TAKE_PORTS_FLAG } from '../../swarm/confirm-ports.ts'

export const STACK_DEPLOY = command({
  usage: '[OPTIONS] STACK',
  examples: [
    'shoal stack deploy -c compose.yaml shop',
    'shoal stack deploy -c compose.yaml --prune --with-registry-auth shop',
  ],
  words: [1, 1],
  flags: {
    ...FILE_FLAGS,
    ...DETACH_FLAG,
    ...TAKE_PORTS_FLAG,
    build: toggle('Build images in the cluster, and send the files of relative mounts that have :ro'),
    'no-backup': toggle('Do not back the stack up before a migration, or a new image of a database'),
    plan: text("Deploy only if the changes are those of this plan: a file from 'stack plan --out', or a plan ID", {
      value: 'file|id',
    }),
    prune: toggle('Remove services that the stack file no longer has'),
    quiet: toggle('Do not show progress', { short: 'q' }),
    'rollback-on-failure': toggle('Roll the stack back to its previous revision if a service fails to start'),
    'with-registry-auth': toggle('Send your registry credentials to the nodes that pull the images'),
  },
  run: async (context, input) => {
    const { words, flags } = input
    const name = checkedName(words[0] ?? '')
    const options = {
      prune: flags.prune,
      quiet: flags.quiet,
      wait: shouldWait(context, input),
      withRegistryAuth: flags['with-registry-auth'],
      skipsBackup: flags['no-backup'],
      takesPorts: flags.yes,
      rollbackOnFailure: flags['rollback-on-failure'],
    }
    if (flags.plan !== undefined) {
      const plan = readPlan(flags.plan, name)
      await requireStackApi(context)
      const isPlanFile = 'Request' in plan
      if (isPlanFile && flags['compose-file'].length > 0)
        throw new ShoalError(
          'invalid-argument',
          'bad-usage',
          '--compose-file cannot be combined with a plan file, which contains the stack',
        )
      const request = isPlanFile ? plan.Request : await readRequest(context, name, flags)
      const prune = isPlanFile ? plan.Prune : flags.prune
      return deployRequest(context, name, request, { ...options, prune, planId: plan.PlanID })
    }
    const resolveImage = resolveImageOf(flags['resolve-image'])
    if (flags.build && (await isShoalServer(context)))
      return (await import('./deploy-built.ts')).buildAndDeploy(context, name, flags, { ...options, resolveImage })
    const stack = await readStack(context, name, flags)
    if (options.rollbackOnFailure && !stack.isShoal) await requireStackApi(context)
    printSkippedBuilds(context, stack.builds)
    const request = await pinRequest(context, name, stack, { ...options, resolveImage })
    if (stack.isShoal) {
      await warnIfFollowed(context, name)
      return deployRequest(context, name, request, options).catch((error: unknown) => {
        throw withFilePositions(error, name, stack.model)
      })
    }
    const before = options.wait ? await stackServices(context, name) : []
    await deployStack(context, name, request, options)
    const services = (request.Services ?? []).map(({ Name = '' }) => Name)
    if (options.wait) await watchStack(context, name, { services, before }, options)
  },
})
