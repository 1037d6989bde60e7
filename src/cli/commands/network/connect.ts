import { command } from '../../command/command.ts'
import { commaTexts } from '../../command/flag-lists.ts'
import { integer, text, texts, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'

export const NETWORK_CONNECT = command({
  usage: '[OPTIONS] NETWORK CONTAINER',
  examples: ['shoal network connect --alias database backend db'],
  words: [2, 2],
  flags: {
    alias: commaTexts('Network alias: another DNS name of the container on this network'),
    'driver-opt': commaTexts('Driver option: KEY=VALUE'),
    'gw-priority': integer('Gateway priority: the network with the highest is the default gateway (default 0)'),
    ip: text('IPv4 address of the container, such as 172.30.100.104'),
    ip6: text('IPv6 address of the container, such as 2001:db8::33'),
    link: texts('Link to another container: CONTAINER:ALIAS'),
    'link-local-ip': commaTexts('Link-local IPv4 or IPv6 address of the container'),
  },
  run: async (context, { words: [network = '', container = ''], flags }) => {
    await context.api().post(`/networks/${encodeURIComponent(network)}/connect`, {
      Container: container,
      EndpointConfig: {
        IPAMConfig: { IPv4Address: flags.ip, IPv6Address: flags.ip6, LinkLocalIPs: flags['link-local-ip'] },
        Links: flags.link,
        Aliases: flags.alias,
        DriverOpts: Object.fromEntries(flags['driver-opt'].map(driverOption)),
        GwPriority: flags['gw-priority'] ?? 0,
      },
    })
  },
})

function driverOption(text: string): readonly [name: string, value: string] {
  const [, name, value = ''] = /^\s*([^=\s]+)\s*=(.*)$/.exec(text) ?? []
  if (name === undefined) throw badUsage(`invalid argument "${text}" for "--driver-opt" flag: it must be NAME=VALUE`)
  return [name, value.trim()]
}

export const NETWORK_DISCONNECT = command({
  usage: '[OPTIONS] NETWORK CONTAINER',
  examples: ['shoal network disconnect backend db'],
  words: [2, 2],
  flags: { force: toggle('Also disconnect a container that no longer exists', { short: 'f' }) },
  run: async (context, { words: [network = '', container = ''], flags }) => {
    const path = `/networks/${encodeURIComponent(network)}/disconnect` as const
    await context.api().post(path, { Container: container, Force: flags.force })
  },
})
