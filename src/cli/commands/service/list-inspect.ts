import type { Service } from '../../../api/engine/swarm-json.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filtersOf } from '../../command/flag-lists.ts'
import { text, texts, toggle } from '../../command/flag.ts'
import { inspectPretty, PRETTY_INSPECT_FLAGS } from '../../command/inspect.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { describeService } from '../../output/pretty/service.ts'
import { listServices } from '../../output/service-list.ts'

export const SERVICE_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal service ls', 'shoal service ls --filter name=shop'],
  words: [0, 0],
  flags: {
    filter: texts('Filter the list, such as name=web or mode=global', { short: 'f', value: 'filter' }),
    format: text(FORMAT_HELP),
    quiet: toggle('Only show IDs', { short: 'q' }),
  },
  run: async (context, { flags }) => {
    const services = await context.api().get('/services', { status: true, filters: filtersOf(flags.filter) })
    print(context, renderList(listServices(services), flags))
  },
})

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
