import { badUsage } from '../../../cli/command/parse.ts'

export interface PortPair {
  /** The local port; 0 picks any free port. */
  readonly local: number
  readonly remote: number
}

const PORT_MAX = 65_535

/** Reads `5432`, `15432:5432` or `:5432`. @throws ShoalError `bad-usage` */
export function parsePortPair(text: string): PortPair {
  if (/\/(udp|sctp)$/i.test(text)) throw badUsage(`invalid port '${text}': only TCP can be forwarded`)
  const [, local, remote] = /^(?:(\d*):)?(\d+)(?:\/tcp)?$/i.exec(text.trim()) ?? []
  if (remote === undefined)
    throw badUsage(`invalid port '${text}': use PORT, LOCAL_PORT:PORT or :PORT, and --address for a local address`)
  const pair = { local: Number(local ?? remote), remote: Number(remote) }
  if (pair.remote === 0 || Math.max(pair.local, pair.remote) > PORT_MAX)
    throw badUsage(`invalid port '${text}': ports go from 1 to ${PORT_MAX}`)
  return pair
}
