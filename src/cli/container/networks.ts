import type { EndpointSettings, HostConfig } from '../../api/engine/engine-json.ts'
import { parseIp } from '../../base/ip-address.ts'
import { text, texts, type FlagValues } from '../command/flag.ts'
import { badUsage } from '../command/parse.ts'
import { attachmentOf, checkedIp, checkedMac, type Attachment } from './network-attachment.ts'
import { badValue } from './values.ts'

export const NETWORK_FLAGS = {
  'add-host': texts('Add an /etc/hosts entry: NAME:IP, or NAME:host-gateway for this host'),
  dns: texts('DNS server'),
  'dns-opt': texts('Alias of --dns-option', { isHidden: true }),
  'dns-option': texts('DNS resolver option, such as ndots:1'),
  'dns-search': texts('DNS search domain; . for none'),
  ip: text('IPv4 address of the container, such as 172.30.100.104'),
  ip6: text('IPv6 address of the container, such as 2001:db8::33'),
  link: texts('Link to another container: CONTAINER[:ALIAS]'),
  'link-local-ip': texts('Link-local IPv4 or IPv6 address of the container'),
  'mac-address': text('MAC address of the container, such as 92:d0:c6:0a:29:33'),
  net: texts('Alias of --network', { isHidden: true }),
  'net-alias': texts('Alias of --network-alias', { isHidden: true }),
  network: texts('Network to connect to: NAME, host, none, container:NAME, or name=NAME,alias=…,ip=…', {
    value: 'network',
  }),
  'network-alias': texts('Network alias: another DNS name of the container on its network'),
}
type Values = FlagValues<typeof NETWORK_FLAGS>

/** DNS settings and networks of the container. The first network is the network mode. */
export function networksOf(flags: Values): {
  readonly host: HostConfig
  readonly endpoints: Readonly<Record<string, EndpointSettings>>
} {
  const [first = { name: 'default', settings: {} }, ...others] = [...flags.network, ...flags.net].map(attachmentOf)
  const all = [withFlags(first, flags), ...others]
  const names = all.map(({ name }) => name)
  const duplicate = names.find((name, at) => names.indexOf(name) !== at)
  if (duplicate !== undefined) throw badUsage(`network "${duplicate}" is specified more than once`)
  if (names.length > 1 && !names.every(isUserDefined))
    throw badUsage(`${names.find(name => !isUserDefined(name)) ?? ''} cannot be combined with other networks`)
  return {
    host: {
      NetworkMode: first.name,
      Dns: flags.dns.map(address => checkedIp('dns', address)),
      DnsOptions: [...flags['dns-option'], ...flags['dns-opt']],
      DnsSearch: flags['dns-search'],
      ExtraHosts: flags['add-host'].map(extraHost),
      Links: flags.link.map(linkOf),
    },
    endpoints: Object.fromEntries(all.map(({ name, settings }) => [name, settings])),
  }
}

function isUserDefined(name: string): boolean {
  return !['', 'default', 'bridge', 'host', 'none'].includes(name) && !name.startsWith('container:')
}

/** Adds --ip, --network-alias and the like to the first network. */
function withFlags({ name, settings }: Attachment, flags: Values): Attachment {
  const aliases = [...flags['network-alias'], ...flags['net-alias']]
  const ipam = {
    ...(flags.ip === undefined ? {} : { IPv4Address: checkedIp('ip', flags.ip, 4) }),
    ...(flags.ip6 === undefined ? {} : { IPv6Address: checkedIp('ip6', flags.ip6, 6) }),
    ...(flags['link-local-ip'].length === 0
      ? {}
      : { LinkLocalIPs: flags['link-local-ip'].map(address => checkedIp('link-local-ip', address)) }),
  }
  const added: EndpointSettings = {
    ...(aliases.length === 0 ? {} : { Aliases: aliases }),
    ...(flags.link.length === 0 || !isUserDefined(name) ? {} : { Links: flags.link.map(linkOf) }),
    ...(flags['mac-address'] === undefined ? {} : { MacAddress: checkedMac('mac-address', flags['mac-address']) }),
  }
  const duplicate = [...Object.keys(added), ...Object.keys(ipam)].find(
    key => key in settings || key in (settings.IPAMConfig ?? {}),
  )
  if (duplicate !== undefined)
    throw badUsage(`${duplicate} of network ${name} is specified twice: in --network and in its own flag`)
  const addresses = { ...settings.IPAMConfig, ...ipam }
  return {
    name,
    settings: { ...settings, ...added, ...(Object.keys(addresses).length === 0 ? {} : { IPAMConfig: addresses }) },
  }
}

function linkOf(given: string): string {
  if (!/^[^:]+(:[^:]+)?$/.test(given)) throw badValue('link', given, 'it is CONTAINER or CONTAINER:ALIAS')
  return given
}

/** `name:ip` or `name=ip`; an IPv6 address may stand in brackets. */
function extraHost(given: string): string {
  const match = /^([^:=]+)[:=](.+)$/.exec(given)
  const address = match?.[2]?.replace(/^\[(.*)\]$/, '$1') ?? ''
  if (match?.[1] === undefined || (address !== 'host-gateway' && parseIp(address) === undefined))
    throw badValue('add-host', given, 'it is a name and an IP address, such as db:10.0.0.7')
  return `${match[1]}:${address}`
}
