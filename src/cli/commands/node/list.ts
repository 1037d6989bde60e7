import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filtersOf } from '../../command/filter-query.ts'
import { text, texts, toggle } from '../../command/flag.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { listNodes } from '../../output/node-list.ts'

export const NODE_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal node ls', 'shoal node ls --filter role=manager'],
  words: [0, 0],
  flags: {
    filter: texts('Filter the list, such as role=manager or node.label=disk=ssd', {
      short: 'f',
      value: 'filter',
    }),
    format: text(FORMAT_HELP),
    quiet: toggle('Only show IDs', { short: 'q' }),
  },
  run: async (context, { flags }) => {
    const [nodes, info] = await Promise.all([
      context.api().get('/nodes', { filters: filtersOf(flags.filter) }),
      context.api().get('/info'),
    ])
    const root = info.Swarm?.Cluster?.TLSInfo?.TrustRoot
    print(context, renderList(listNodes(nodes, info.Swarm?.NodeID ?? '', root), flags))
  },
})
