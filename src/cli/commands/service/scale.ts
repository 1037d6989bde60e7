import { printError } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import type { JsonObject } from '../../service/json-path.ts'
import { getService, updateService, waitUnlessDetached } from '../../service/service-api.ts'
import { changedMode, parseScales } from '../../service/service-mode.ts'
import { listService } from '../../output/convergence.ts'
import { pauseAdvice } from '../../service/paused-updates.ts'

export const SERVICE_SCALE = command({
  usage: '[OPTIONS] SERVICE=REPLICAS [SERVICE=REPLICAS...]',
  examples: ['shoal service scale shop_web=5'],
  words: [1],
  flags: { detach: toggle('Exit immediately instead of waiting until the tasks run', { short: 'd' }) },
  run: async (context, { words, flags }) => {
    const idsToAwait: string[] = []
    const counts = parseScales(words)
    const scaling = forEach(context, [...counts.keys()], async ref => {
      const service = await getService(context, ref)
      const replicas = counts.get(ref)
      const mode = changedMode((service.Spec?.Mode ?? {}) as JsonObject, { replicas, maxConcurrent: undefined })
      await updateService(context, service, { ...service.Spec, Mode: mode })
      const isPaused = service.UpdateStatus?.State?.endsWith('paused') === true
      const advice = isPaused ? pauseAdvice(await listService(context, service.ID ?? '')) : ''
      if (advice === '') idsToAwait.push(service.ID ?? '')
      else printError(context, `Not waiting for ${ref}, whose update has failed and is paused${advice}`)
      return `${ref} scaled to ${replicas}`
    })
    await scaling.finally(async () => {
      for (const id of idsToAwait) await waitUnlessDetached(context, id, flags)
    })
  },
})
