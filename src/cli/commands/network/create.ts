import type { NetworkCreateRequest } from '../../../api/engine/engine-json.ts'
import { print, printError } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { commaTexts, pairs } from '../../command/flag-lists.ts'
import { text, toggle } from '../../command/flag.ts'
import { ipamOf } from '../../network/ipam.ts'

export const NETWORK_CREATE = command({
  usage: '[OPTIONS] NETWORK',
  examples: [
    'shoal network create --driver overlay --attachable backend',
    'shoal network create --subnet 10.9.0.0/24 testing',
  ],
  words: [1, 1],
  flags: {
    attachable: toggle('Let standalone containers attach to the network'),
    'aux-address': pairs('Reserve an address that no container gets: NAME=ADDRESS'),
    'config-from': text('Copy the configuration from this --config-only network'),
    'config-only': toggle('Create only a configuration, for use with --config-from'),
    driver: text('Network driver: bridge, overlay, macvlan, ipvlan or a plugin (default bridge)', { short: 'd' }),
    gateway: commaTexts('Gateway address, one for each subnet'),
    ingress: toggle('Create the ingress network for the routing mesh'),
    internal: toggle('Isolate the network from the outside'),
    'ip-range': commaTexts('Range within the subnet for the addresses of containers, such as 10.9.0.128/25'),
    'ipam-driver': text('IP address management (IPAM) driver (default default)'),
    'ipam-opt': pairs('IPAM driver option: KEY=VALUE'),
    ipv4: toggle('Enable IPv4 addresses (default true)', { initial: true }),
    ipv6: toggle('Enable IPv6 addresses'),
    label: pairs('Label: KEY=VALUE', { value: 'list' }),
    opt: pairs('Driver option, such as com.docker.network.driver.mtu=1400', { short: 'o' }),
    scope: text('Scope of the network: local or swarm'),
    subnet: commaTexts('Subnet in CIDR format, such as 10.9.0.0/24'),
  },
  run: async (context, { words: [name = ''], flags, given }) => {
    const request: NetworkCreateRequest = {
      Name: name,
      Driver: flags.driver ?? 'bridge',
      Scope: flags.scope ?? '',
      Internal: flags.internal,
      Attachable: flags.attachable,
      Ingress: flags.ingress,
      ConfigOnly: flags['config-only'],
      ...(flags['config-from'] === undefined ? {} : { ConfigFrom: { Network: flags['config-from'] } }),
      ...(given.has('ipv4') ? { EnableIPv4: flags.ipv4 } : {}),
      ...(given.has('ipv6') ? { EnableIPv6: flags.ipv6 } : {}),
      IPAM: ipamOf(flags),
      Options: flags.opt,
      Labels: flags.label,
    }
    const { Id = '', Warning = '' } = await context.api().post('/networks/create', request)
    if (Warning !== '') printError(context, `WARNING: ${Warning}`)
    print(context, Id)
  },
})
