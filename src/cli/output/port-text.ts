import type { Port } from '../../api/engine/engine-json.ts'

/** A range of consecutive ports with the same mapping. */
interface PortRange {
  /** The host address and protocol of the ports. */
  readonly key: string
  /** The host address as a prefix, such as `[::]:`; undefined for unpublished ports. */
  readonly ip: string | undefined
  readonly type: string
  readonly first: number
  last: number
}

/** `80-82/tcp, 0.0.0.0:8080->80/tcp, [::]:8080->80/tcp` */
export function portsText(ports: readonly Port[]): string {
  const runs: PortRange[] = []
  const remapped: string[] = []
  for (const { IP: ip, PrivatePort: containerPort = 0, PublicPort: hostPort, Type } of ports.toSorted(byPort)) {
    const type = Type ?? 'tcp'
    // As in docker, a port whose host port differs from its container port is never merged into a range.
    if (hostPort !== undefined && hostPort !== containerPort) {
      remapped.push(`${hostText(ip)}${hostPort}->${containerPort}/${type}`)
      continue
    }
    const key = `${hostPort === undefined ? '' : hostText(ip)}/${type}`
    const run = runs.findLast(one => one.key === key)
    if (run?.last === containerPort - 1) run.last = containerPort
    else
      runs.push({
        key,
        ip: hostPort === undefined ? undefined : hostText(ip),
        type,
        first: containerPort,
        last: containerPort,
      })
  }
  return [...runs.map(runText), ...remapped].join(', ')
}

function runText({ ip, type, first, last }: PortRange): string {
  const range = first === last ? String(first) : `${first}-${last}`
  return ip === undefined ? `${range}/${type}` : `${ip}${range}->${range}/${type}`
}

function hostText(ip = '0.0.0.0'): string {
  return `${ip.includes(':') ? `[${ip}]` : ip}:`
}

function byPort(one: Port, other: Port): number {
  const [a, b] = [one.IP ?? '', other.IP ?? '']
  return (
    (one.PrivatePort ?? 0) - (other.PrivatePort ?? 0) ||
    (a === b ? 0 : a < b ? -1 : 1) ||
    (one.PublicPort ?? 0) - (other.PublicPort ?? 0)
  )
}
