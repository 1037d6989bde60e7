import type { UseVolumeJson } from '../../../api/engine/sticky-volume-json.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { awaitDataSwitch } from './await-moves.ts'

export const VOLUME_USE = command({
  usage: '[OPTIONS] --node NODE VOLUME',
  examples: ['shoal volume use --node gannet shop_data'],
  words: [1, 1],
  flags: {
    empty: toggle('Start with an empty volume on that node'),
    force: toggle('Confirm that the node that has the volume now, which is down, is switched off', { short: 'f' }),
    node: text('Node that has the data'),
    source: text('Volume on that node that has the data, if its name differs; it is renamed'),
  },
  run: async (context, { words: [name = ''], flags }) => {
    if (!flags.node) throw badUsage('--node is required; `shoal volume status` lists the nodes that have the volume')
    if (flags.empty && flags.source !== undefined) throw badUsage('--empty and --source exclude each other')
    const body: UseVolumeJson = { Node: flags.node, Source: flags.source, Empty: flags.empty, Force: flags.force }
    const { Volumes } = await context.api().post(`/shoal/volumes/${encodeURIComponent(name)}/use`, body)
    await awaitDataSwitch(context, Volumes)
  },
})
