/**
 * Shoal's additions to a service's endpoint: network attachment options, and host addresses of published ports. The
 * former are driver options, because Docker's clients preserve those and have no fields for the settings.
 */

/** "10": the default route uses the attachment with the highest priority. */
export const GATEWAY_PRIORITY = 'shoal.gateway-priority'
/** "169.254.8.8,fe80::8": additional addresses of each task's interface. */
export const LINK_LOCAL_IPS = 'shoal.link-local-ips'
/** "10.0.5.10,fd00::10": fixed virtual IPs of the service. */
export const VIRTUAL_IPS = 'shoal.virtual-ips'

export function listOption(options: Readonly<Record<string, string>>, name: string): readonly string[] {
  return (options[name] ?? '').split(',').filter(item => item !== '')
}
