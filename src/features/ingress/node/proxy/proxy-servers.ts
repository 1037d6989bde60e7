import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import { sha256Hex } from '../../../../system/sha256.ts'

/** What the servers of a backend are made of. */
export interface ServerGroup {
  readonly name: string
  readonly members: readonly ServerMember[]
}

/** Tasks of a service, and its share of the requests. */
export interface ServerMember {
  readonly port: number
  readonly weight?: number | undefined
  readonly addresses: readonly string[]
}

const PLACES_MIN = 4
const WEIGHT_MAX = 256
const WEIGHT_DEFAULT = 100

/** Unique for a host and path, and readable in logs and metrics. */
export function backendName(serviceName: string, key: string): string {
  const digest = sha256Hex(key).slice(0, 8)
  return `${serviceName.replaceAll(/[^A-Za-z0-9_.-]/g, '_')}:${digest}`
}

/**
 * Gives each task a place in its backend. Tasks keep their place, and new ones get a free place, so that most changes
 * need no reload; servers that are added at run time would have no sticky cookie.
 */
export function serversOf(group: ServerGroup, before: readonly ProxyServer[] = []): readonly ProxyServer[] {
  const wanted = wantedServers(group)
  const keyOf = ({ address, port }: Pick<ProxyServer, 'address' | 'port'>): string => `${address} ${port}`
  const left = new Map(wanted.map(server => [keyOf(server), server]))
  const kept = before.map(({ name, address, port }) => {
    const same = left.get(keyOf({ address, port }))
    left.delete(keyOf({ address, port }))
    return same === undefined ? undefined : { ...same, name }
  })
  const places = Math.max(PLACES_MIN, before.length, roomFor(wanted.length))
  const rest = [...left.values()]
  return Array.from({ length: places }, (_, at) => {
    const name = `s${at + 1}`
    const next = kept[at] ?? rest.shift()
    return next === undefined ? { name, address: '', port: 0, weight: 0 } : { ...next, name }
  })
}

/** Twice as many as tasks, as a power of two: during an update old and new tasks are there at once. */
function roomFor(count: number): number {
  return count === 0 ? PLACES_MIN : 2 ** Math.ceil(Math.log2(count * 2))
}

/** A service's weight is shared by its tasks, whatever their number. */
function wantedServers({ members }: ServerGroup): readonly Omit<ProxyServer, 'name'>[] {
  const shares = members.map(({ weight, addresses }) =>
    weight === undefined ? undefined : weight / Math.max(1, addresses.length),
  )
  const highest = Math.max(0, ...shares.map(share => share ?? 0))
  return members.flatMap(({ port, addresses }, at) => {
    const weight = serverWeight(shares[at], highest)
    return [...addresses].sort().map(address => ({ address, port, weight }))
  })
}

/** HAProxy's weights end at 256. */
function serverWeight(share: number | undefined, highest: number): number {
  if (share === undefined || highest === 0) return WEIGHT_DEFAULT
  return share === 0 ? 0 : Math.max(1, Math.round((share / highest) * WEIGHT_MAX))
}
