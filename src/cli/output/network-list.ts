import type { Network } from '../../api/engine/engine-json.ts'
import { compareNatural, shortId } from './human.ts'
import { Labels } from './labels.ts'
import type { Listing } from './list.ts'
import { apiTimeText } from './time-text.ts'

type NetworkRow = Readonly<
  Record<'ID' | 'Name' | 'Driver' | 'Scope' | 'IPv4' | 'IPv6' | 'Internal' | 'CreatedAt', string>
> & { readonly Labels: Labels }

/** The table of networks, sorted by name. */
export function listNetworks(
  networks: readonly Network[],
  { noTrunc }: { readonly noTrunc: boolean },
): Listing<NetworkRow> {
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
