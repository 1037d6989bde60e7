import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { registryAuth } from '../../registry/pull-image.ts'
import { textAt } from '../../service/json-path.ts'
import { pinPushedImage } from '../../service/pin-pushed-image.ts'
import { flagSource, getService, updateService, waitUnless } from '../../service/service-api.ts'
import { UPDATE_FLAGS } from '../../service/service-flags.ts'
import { changedServiceSpec } from '../../service/service-spec.ts'

export const SERVICE_UPDATE = command({
  usage: '[OPTIONS] SERVICE',
  words: [1, 1],
  flags: UPDATE_FLAGS,
  run: async (context, input) => {
    const { flags } = input
    const [ref = ''] = input.words
    const service = await getService(context, ref)
    const asked = await changedServiceSpec(service, input, flagSource(context))
    const spec = flags.image === undefined || flags['no-resolve-image'] ? asked : await pinPushedImage(context, asked)
    await updateService(context, service, spec, {
      ...(flags.rollback ? { query: { rollback: 'previous' } } : {}),
      ...(flags['with-registry-auth']
        ? await registryAuth(context, textAt(spec, 'TaskTemplate.ContainerSpec.Image'))
        : {}),
    })
    print(context, ref)
    await waitUnless(context, service.ID ?? '', flags, flags.rollback)
  },
})
