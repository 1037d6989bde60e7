import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { registryAuth } from '../../registry/pull-image.ts'
import { pinServiceImage } from '../../service/pin-service-image.ts'
import { createService, flagSource, waitUnlessDetached } from '../../service/service-api.ts'
import { CREATE_FLAGS } from '../../service/service-flags.ts'
import { newServiceSpec } from '../../service/service-spec.ts'
import { checkServicePorts, confirmPorts } from '../../swarm/confirm-ports.ts'

export const SERVICE_CREATE = command({
  usage: '[OPTIONS] IMAGE [COMMAND] [ARG...]',
  examples: [
    'shoal service create --name web --replicas 3 -p 8080:80 registry.example.com/shop/web:1.0.0',
    'shoal service create --name cache --mount type=volume,source=cache,target=/data redis:7',
  ],
  words: [1],
  endsAtWord: true,
  flags: CREATE_FLAGS,
  run: async (context, input) => {
    const { flags, words } = input
    const unpinnedSpec = await newServiceSpec(input, flagSource(context))
    const auth = flags['with-registry-auth'] ? await registryAuth(context, words[0] ?? '') : {}
    const spec = flags['no-resolve-image'] ? unpinnedSpec : await pinServiceImage(context, unpinnedSpec, auth)
    await confirmPorts(context, await checkServicePorts(context, [spec]), flags.yes)
    const id = await createService(context, spec, auth)
    print(context, id)
    await waitUnlessDetached(context, id, flags)
  },
})
