import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import type { JsonObject } from '../../service/json-path.ts'
import { getService, updateService, waitUnlessDetached } from '../../service/service-api.ts'

export const SERVICE_ROLLBACK = command({
  usage: '[OPTIONS] SERVICE',
  examples: ['shoal service rollback shop_web', 'shoal service rollback --last-good shop_web'],
  words: [1, 1],
  flags: {
    detach: toggle('Exit immediately instead of waiting until the tasks run', { short: 'd' }),
    'last-good': toggle('Roll back to the last known good spec instead of the previous one, keeping the replica count'),
    quiet: toggle('Do not show progress', { short: 'q' }),
  },
  run: async (context, { words: [ref = ''], flags }) => {
    const service = await getService(context, ref)
    const rollback = flags['last-good'] ? 'last-good' : 'previous'
    await updateService(context, service, (service.Spec ?? {}) as JsonObject, { query: { rollback } })
    print(context, ref)
    await waitUnlessDetached(context, service.ID ?? '', flags, true)
  },
})
