import { lossLines } from '../../../features/node-loss/cli.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filtersOf } from '../../command/flag-lists.ts'
import { text, texts, toggle } from '../../command/flag.ts'
import { inspectPretty, PRETTY_INSPECT_FLAGS } from '../../command/inspect.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { listNodes } from '../../output/node-list.ts'
import { describeNode } from '../../output/pretty/node.ts'
import { readNode } from './node-api.ts'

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

export const NODE_INSPECT = command({
  usage: '[OPTIONS] self|NODE [NODE...]',
  examples: ['shoal node inspect --pretty gannet', "shoal node inspect -f '{{.Status.Addr}}' self"],
  words: [1],
  flags: PRETTY_INSPECT_FLAGS,
  run: async (context, { words, flags }) =>
    inspectPretty(context, words, flags, {
      get: async ref => readNode(context, ref),
      describe: async node => {
        const loss = node.Status?.State === 'down' ? [] : await lossLines(context.api(), node.ID ?? '')
        return [describeNode(node), ...loss].join('\n')
      },
    }),
})
