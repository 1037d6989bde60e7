import type { Network } from '../../../api/engine/engine-json.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { text, toggle } from '../../command/flag.ts'
import { inspectEach } from '../../command/inspect.ts'
import { listFormat } from '../../container/user-settings.ts'
import { INSPECT_FORMAT_HELP } from '../../output/format.ts'
import { compareNatural, shortId } from '../../output/human.ts'
import { Labels } from '../../output/labels.ts'
import { FORMAT_HELP, renderListOf, type Listing } from '../../output/list.ts'
import { apiTimeText } from '../../output/time-text.ts'

export const NETWORK_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal network ls', 'shoal network ls --filter driver=overlay'],
  words: [0, 0],
  flags: {
    filter: filters('Filter the list, such as driver=overlay or name=shop', { short: 'f' }),
    format: text(FORMAT_HELP),
    'no-trunc': toggle('Print IDs and long columns in full'),
    quiet: toggle('Only show IDs', { short: 'q' }),
  },
  run: async (context, { flags }) => {
    const query = { filters: filterQuery(flags.filter) }
    const networks = await context.api().get('/networks', query)
    const format = listFormat(context.environment, flags, 'networksFormat')
    print(context, renderListOf(listNetworks(networks, { noTrunc: flags['no-trunc'] }), { ...flags, format }))
  },
})

export const NETWORK_INSPECT = command({
  usage: '[OPTIONS] NETWORK [NETWORK...]',
  examples: ['shoal network inspect shop_default'],
  words: [1],
  flags: {
    format: text(INSPECT_FORMAT_HELP, { short: 'f' }),
    verbose: toggle('Also show the services and tasks of all nodes on the network', { short: 'v' }),
  },
  run: async (context, { words, flags }) => {
    const query = { verbose: flags.verbose || undefined }
    await inspectEach(context, words, flags.format, async name =>
      context.api().get(`/networks/${encodeURIComponent(name)}`, query),
    )
  },
})

type NetworkRow = Readonly<
  Record<'ID' | 'Name' | 'Driver' | 'Scope' | 'IPv4' | 'IPv6' | 'Internal' | 'CreatedAt', string>
> & { readonly Labels: Labels }

function listNetworks(networks: readonly Network[], { noTrunc }: { readonly noTrunc: boolean }): Listing<NetworkRow> {
  return {
    columns: [
      ['NETWORK ID', 'ID'],
      ['NAME', 'Name'],
      ['DRIVER', 'Driver'],
      ['SCOPE', 'Scope'],
    ],
    rows: networks
      .map(network => ({
        ID: noTrunc ? (network.Id ?? '') : shortId(network.Id ?? ''),
        Name: network.Name ?? '',
        Driver: network.Driver ?? '',
        Scope: network.Scope ?? '',
        IPv4: String(network.EnableIPv4 ?? false),
        IPv6: String(network.EnableIPv6 ?? false),
        Internal: String(network.Internal ?? false),
        CreatedAt: apiTimeText(network.Created),
        Labels: new Labels(network.Labels),
      }))
      .sort((a, b) => compareNatural(a.Name, b.Name)),
  }
}
