/** Up to this many backends share one map. */
const UNGROUPED_MAX = 128
const GROUPS = 32
/** Consecutive addresses share a group, because tasks that start together get consecutive addresses. */
const RUN_LENGTH = 32

/** The rules of a chain, and the chains that they lead to. */
export interface Balancing {
  readonly rules: readonly string[]
  readonly groups?: ReadonlyMap<string, readonly string[]>
}

/** Gives each new connection the next backend. @param port ` : 80`, or empty for the port that the client called */
export function roundRobin(backends: readonly string[], port: string): readonly string[] {
  const map = (): string => backends.map((ip, at) => `${at} : ${ip}`).join(', ')
  if (backends.length === 1) return [lastResort(backends, port)]
  return [`dnat to numgen inc mod ${backends.length} map { ${map()} }${port}`, lastResort(backends, port)]
}

/**
 * As roundRobin(), with many backends in groups, so that a change rewrites only its group's map. Each rule takes its
 * group's share of the connections that reach it.
 */
export function groupedRoundRobin(chain: string, backends: readonly string[], port: string): Balancing {
  if (backends.length <= UNGROUPED_MAX) return { rules: roundRobin(backends, port) }
  const members = Array.from({ length: GROUPS }, (): string[] => [])
  for (const ip of backends) members[Math.floor(lastBits(ip) / RUN_LENGTH) % GROUPS]?.push(ip)
  const rules: string[] = []
  const groups = new Map<string, readonly string[]>()
  let left = backends.length
  for (const [at, group] of members.entries()) {
    if (group.length === 0) continue
    const name = `${chain}_group${at}`
    groups.set(name, roundRobin(group, port))
    rules.push(group.length === left ? `goto ${name}` : `numgen inc mod ${left} < ${group.length} goto ${name}`)
    left -= group.length
  }
  return { rules, groups }
}

/**
 * A fallback to the first backend, placed after a map lookup. While the rules are being replaced the old map may be
 * gone already, and without this rule about one new connection in ten thousand would be refused.
 */
export function lastResort(backends: readonly string[], port: string): string {
  return `dnat to ${backends[0] ?? ''}${port}`
}

/** The last 16 bits of an address. */
function lastBits(ip: string): number {
  if (ip.includes(':')) return Number.parseInt(`0${ip.slice(ip.lastIndexOf(':') + 1)}`, 16)
  const dot = ip.lastIndexOf('.')
  return Number(ip.slice(ip.lastIndexOf('.', dot - 1) + 1, dot)) * 256 + Number(ip.slice(dot + 1))
}
