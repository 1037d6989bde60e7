import type { Service } from '../../../api/engine/swarm-json.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command, type Command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { delegate } from '../../command/parse.ts'
import { registryAuth } from '../../registry/pull-image.ts'
import { textAt, type JsonObject } from '../../service/json-path.ts'
import { pinServiceImage } from '../../service/pin-service-image.ts'
import { flagSource, getService, updateService, waitUnlessDetached } from '../../service/service-api.ts'
import { UPDATE_FLAGS } from '../../service/service-flags.ts'
import { changedServiceSpec } from '../../service/service-spec.ts'
import { checkPorts, checkServicePorts, confirmPorts, TAKE_PORTS_FLAG } from '../../swarm/confirm-ports.ts'

export const SERVICE_UPDATE = command({
  usage: '[OPTIONS] SERVICE',
  note: "To list the newer images that automatic image updates have found, use 'shoal service updates'.",
  examples: [
    'shoal service update --image registry.example.com/shop/web:1.1.0 shop_web',
    'shoal service update --env-add LOG_LEVEL=debug --limit-memory 512m shop_web',
    'shoal service update --force shop_web  # a rolling restart',
  ],
  words: [1, 1],
  flags: UPDATE_FLAGS,
  run: async (context, input) => {
    const { flags } = input
    const [ref = ''] = input.words
    const service = await getService(context, ref)
    const unpinnedSpec = await changedServiceSpec(service, input, flagSource(context))
    const image = textAt(unpinnedSpec, 'TaskTemplate.ContainerSpec.Image')
    const auth = flags['with-registry-auth'] ? await registryAuth(context, image) : {}
    const shouldPinImage = flags.image !== undefined && !flags['no-resolve-image']
    const spec = shouldPinImage ? await pinServiceImage(context, unpinnedSpec, auth) : unpinnedSpec
    if (flags.rollback) await confirmRollbackPorts(context, service, 'previous', flags.yes)
    else if (input.given.has('publish-add'))
      await confirmPorts(context, await checkServicePorts(context, [spec]), flags.yes)
    await updateService(context, service, spec, {
      ...(flags.rollback ? { query: { rollback: 'previous' } } : {}),
      ...auth,
    })
    print(context, ref)
    await waitUnlessDetached(context, service.ID ?? '', flags, flags.rollback)
  },
})

export const SERVICE_RESTART = command({
  usage: '[OPTIONS] SERVICE [SERVICE...]',
  examples: ['shoal service restart shop_web'],
  words: [1],
  flags: { detach: UPDATE_FLAGS.detach, quiet: UPDATE_FLAGS.quiet },
  run: async (context, { words, flags }) => {
    for (const ref of words) await delegate(context, SERVICE_UPDATE, [ref], { ...flags, force: true })
  },
})

function actionCommand(action: 'pause' | 'resume'): Command {
  return command({
    usage: 'SERVICE [SERVICE...]',
    examples: [`shoal service ${action} shop_web`],
    words: [1],
    flags: {},
    run: async (context, { words }) =>
      forEach(context, words, async ref => {
        await context.api().json('POST', `/shoal/services/${encodeURIComponent(ref)}/${action}`, { body: {} })
        return ref
      }),
  })
}

export const SERVICE_PAUSE = actionCommand('pause')
export const SERVICE_RESUME = actionCommand('resume')

export const SERVICE_ROLLBACK = command({
  usage: '[OPTIONS] SERVICE',
  examples: ['shoal service rollback shop_web', 'shoal service rollback --last-good shop_web'],
  words: [1, 1],
  flags: {
    detach: toggle('Exit immediately instead of waiting until the tasks run', { short: 'd' }),
    'last-good': toggle('Roll back to the last known good spec instead of the previous one, keeping the replica count'),
    quiet: toggle('Do not show progress', { short: 'q' }),
    ...TAKE_PORTS_FLAG,
  },
  run: async (context, { words: [ref = ''], flags }) => {
    const service = await getService(context, ref)
    const rollback = flags['last-good'] ? 'last-good' : 'previous'
    await confirmRollbackPorts(context, service, rollback, flags.yes)
    await updateService(context, service, (service.Spec ?? {}) as JsonObject, { query: { rollback } })
    print(context, ref)
    await waitUnlessDetached(context, service.ID ?? '', flags, true)
  },
})

async function confirmRollbackPorts(
  context: CliContext,
  { ID }: Service,
  To: 'previous' | 'last-good',
  isAgreed: boolean,
): Promise<void> {
  await confirmPorts(context, await checkPorts(context, { Rollback: { Service: ID, To } }), isAgreed)
}
