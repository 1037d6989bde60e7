import type { PortConfig } from '../../generated/specs.ts'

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
