import type { Service } from '../../../api/engine/swarm-json.ts'
import type { CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { inspectPretty, PRETTY_INSPECT_FLAGS } from '../../command/inspect.ts'
import { describeService } from '../../output/pretty/service.ts'

export const SERVICE_INSPECT = command({
  usage: '[OPTIONS] SERVICE [SERVICE...]',
  examples: ['shoal service inspect --pretty shop_web'],
  words: [1],
  flags: PRETTY_INSPECT_FLAGS,
  run: async (context, { words, flags }) =>
    inspectPretty(context, words, flags, {
      // With the defaults filled in, as the docker CLI requests it.
      get: async ref => context.api().get(`/services/${encodeURIComponent(ref)}`, { insertDefaults: true }),
      describe: async service => describeService(service, await networkNames(context, service), context.clock.nowMs()),
    }),
})

async function networkNames(context: CliContext, { Spec: spec }: Service): Promise<ReadonlyMap<string, string>> {
  if ((spec?.TaskTemplate?.Networks ?? spec?.Networks ?? []).length === 0) return new Map()
  const networks = await context.api().get('/networks')
  return new Map(networks.map(({ Id = '', Name = '' }) => [Id, Name]))
}
