/**
 * Shoal's additions to a service's endpoint: network attachment options, and host addresses of published ports. The
 * former are driver options, because Docker's clients preserve those and have no fields for the settings.
 */

import type { PortConfig } from '../../generated/specs.ts'

/** "10": the default route uses the attachment with the highest priority. */
export const GATEWAY_PRIORITY = 'shoal.gateway-priority'
/** "169.254.8.8,fe80::8": additional addresses of each task's interface. */
export const LINK_LOCAL_IPS = 'shoal.link-local-ips'
/** "10.0.5.10,fd00::10": fixed virtual IPs of the service. */
export const VIRTUAL_IPS = 'shoal.virtual-ips'

export function listOption(options: Readonly<Record<string, string>>, name: string): readonly string[] {
  return (options[name] ?? '').split(',').filter(item => item !== '')
}

type HostIps = Readonly<Record<string, string>>
type Port = Pick<PortConfig, 'protocol' | 'targetPort' | 'publishedPort'>

/**
 * The host addresses that a published port is bound to; empty: all. `HostIps` has them by container port, "80/tcp", or
 * by both ports where one is published several times: "8080:80/tcp".
 */
export function hostIpsOf(hostIps: HostIps | undefined, port: Port): readonly string[] {
  const target = `${port.targetPort}/${port.protocol}`
  const text = hostIps?.[`${port.publishedPort}:${target}`] ?? hostIps?.[target] ?? ''
  return text.split(',').filter(ip => ip !== '')
}
