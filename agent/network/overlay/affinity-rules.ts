import type { OverlayService, OverlayTable } from '../../../src/api/engine/overlay.ts'
import { familyOf } from '../../../src/base/ip-address.ts'

/** Number of hash buckets. Each client address maps to one, and each bucket to a backend. */
const BUCKETS = 256
/** The same on every host, so that a client gets the same backend through any of them. */
const SEED = 0x53480001
/** A client may get another backend after this time without a new connection. */
const AFFINITY_TIMEOUT = '3h'
/** Limit of remembered clients for each backend. Others are assigned by their bucket alone. */
const CLIENTS_MAX = 65_536

/**
 * Session affinity (D-948): a client keeps its backend while that is ready, and otherwise gets the one of its hash
 * bucket.
 * @param port ` : 80`, or empty for the port that the client called
 */
export function affinityRules({ backends }: OverlayService, port: string): readonly string[] {
  const ip = familyOf(backends[0] ?? '') === 4 ? 'ip' : 'ip6'
  const buckets = Array.from({ length: BUCKETS }, (_, bucket) => `${bucket} : ${backendAt(bucket, backends)}`)
  return [
    ...backends.map(backend => `${ip} saddr @${clientSetName(backend)} dnat to ${backend}${port}`),
    `dnat to jhash ${ip} saddr mod ${BUCKETS} seed ${SEED} map { ${buckets.join(', ')} }${port}`,
  ]
}

/**
 * Commands that create and delete the sets of remembered clients, to run before and after changes of the rules that use
 * them. The chain `remember` records each new connection after its backend was chosen.
 */
export function changeMemory(
  table: string,
  from: OverlayTable | undefined,
  to: OverlayTable,
): { readonly before: readonly string[]; readonly after: readonly string[] } {
  const [old, next] = [affinityBackends(from), affinityBackends(to)]
  const added = next.filter(backend => !old.includes(backend))
  const gone = old.filter(backend => !next.includes(backend))
  if (added.length + gone.length === 0) return { before: [], after: [] }
  const ipKeywordOf = (backend: string): string => (familyOf(backend) === 4 ? 'ip' : 'ip6')
  return {
    before: added.map(
      backend =>
        `add set ${table} ${clientSetName(backend)} { type ipv${familyOf(backend)}_addr; size ${CLIENTS_MAX}; ` +
        `flags dynamic,timeout; timeout ${AFFINITY_TIMEOUT}; }`,
    ),
    after: [
      `flush chain ${table} remember`,
      ...next.map(
        backend =>
          `add rule ${table} remember ${ipKeywordOf(backend)} daddr ${backend} ` +
          `update @${clientSetName(backend)} { ${ipKeywordOf(backend)} saddr }`,
      ),
      ...gone.map(backend => `delete set ${table} ${clientSetName(backend)}`),
    ],
  }
}

/** Backends of services with session affinity. */
function affinityBackends(table: OverlayTable | undefined): readonly string[] {
  const services = (table?.services ?? []).filter(service => service.clientAffinity === true)
  return [...new Set(services.flatMap(service => service.backends))]
}

function clientSetName(backend: string): string {
  return `clients_${backend.replaceAll(/[.:]/g, '_')}`
}

/** Rendezvous hashing: when a backend is added or removed, only its own buckets move. */
function backendAt(bucket: number, backends: readonly string[]): string {
  let best = { backend: '', score: -1 }
  for (const backend of backends) {
    const score = mix(`${bucket} ${backend}`)
    if (score > best.score) best = { backend, score }
  }
  return best.backend
}

/** FNV-1a with a final mix: inputs that differ only at the end need unrelated results. */
function mix(text: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}
