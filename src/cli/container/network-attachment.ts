import type { EndpointSettings } from '../../api/engine/engine-json.ts'
import { parseIp } from '../../base/ip-address.ts'
import { badValue, objectOf, pairsOf } from './values.ts'

export interface Attachment {
  readonly name: string
  readonly settings: EndpointSettings
}

/** `name`, or `name=net,alias=web,ip=10.0.0.7,driver-opt=key=value,…` */
export function attachmentOf(given: string): Attachment {
  if (!given.includes('=')) return { name: given, settings: {} }
  const fields = pairsOf('network', given)
  const all = (key: string): readonly string[] => fields.filter(([name]) => name === key).map(([, value = '']) => value)
  const last = (key: string): string | undefined => all(key).at(-1)
  const known = ['name', 'alias', 'ip', 'ip6', 'link-local-ip', 'mac-address', 'driver-opt', 'gw-priority']
  for (const [key, value] of fields)
    if (value === undefined || !known.includes(key))
      throw badValue('network', given, `'${key}' is none of ${known.map(name => `${name}=`).join(', ')}`)
  const [name, ip, ip6, mac, priority] = ['name', 'ip', 'ip6', 'mac-address', 'gw-priority'].map(last)
  if (name === undefined || name === '') throw badValue('network', given, 'it needs name=NETWORK')
  if (priority !== undefined && !/^[+-]?\d+$/.test(priority))
    throw badValue('network', given, 'gw-priority must be a whole number')
  const addresses = {
    ...(ip === undefined ? {} : { IPv4Address: checkedIp('network', ip, 4) }),
    ...(ip6 === undefined ? {} : { IPv6Address: checkedIp('network', ip6, 6) }),
    ...(all('link-local-ip').length === 0 ? {} : { LinkLocalIPs: all('link-local-ip') }),
  }
  return {
    name,
    settings: {
      ...(all('alias').length === 0 ? {} : { Aliases: all('alias') }),
      ...(all('driver-opt').length === 0 ? {} : { DriverOpts: objectOf(all('driver-opt')) }),
      ...(mac === undefined ? {} : { MacAddress: checkedMac('network', mac) }),
      ...(priority === undefined ? {} : { GwPriority: Number(priority) }),
      ...(Object.keys(addresses).length === 0 ? {} : { IPAMConfig: addresses }),
    },
  }
}

export function checkedIp(flag: string, given: string, family?: 4 | 6): string {
  const ip = parseIp(given.trim())
  if (ip === undefined || (family !== undefined && ip.family !== family))
    throw badValue(flag, given, `it is not an ${family === undefined ? 'IP' : `IPv${family}`} address`)
  return given.trim()
}

export function checkedMac(flag: string, given: string): string {
  if (!/^([\da-f]{2}[:-]){5}[\da-f]{2}$/i.test(given))
    throw badValue(flag, given, 'a MAC address has six pairs of hexadecimal digits, such as 92:d0:c6:0a:29:33')
  return given
}
