/** Answers of the name server for the zones `_acme-challenge.DOMAIN`, which are delegated to the ingress nodes. */
import { encode, type Answer, type Packet, type Question } from 'dns-packet'

/** Every ACME order has a new challenge value, so resolvers must not cache it. */
const TTL_SECONDS = 1
const UDP_BYTES_MAX = 1232
const AUTHORITATIVE = 1 << 10
const TRUNCATED = 1 << 9
const OPCODE = 0xf << 11
/** The opcode, and the bits "recursion desired" and "checking disabled". */
const ECHOED = OPCODE | (1 << 8) | (1 << 4)
const NXDOMAIN = 3
const NOTIMP = 4
const REFUSED = 5
/** RFC 6891, 6.1.3. Its upper bits are in the OPT record. */
const BADVERS = 16

export interface ChallengeZone {
  /** In lower case, without a final dot. */
  readonly name: string
  readonly nameServer: string
  /** The values of the zone's TXT records. */
  readonly values: readonly string[]
}

/** The full answer to a query with one question. */
export function challengeAnswer(query: Packet, zones: readonly ChallengeZone[]): Buffer {
  const flags = query.flags ?? 0
  const [question] = query.questions ?? []
  if ((ednsVersionOf(query) ?? 0) > 0) return reply(query, BADVERS)
  if (question === undefined || (flags & OPCODE) !== 0) return reply(query, NOTIMP)
  const name = question.name.toLowerCase()
  const zone = zones.find(each => name === each.name || name.endsWith(`.${each.name}`))
  if (zone === undefined || question.class !== 'IN' || /^[AI]XFR$/.test(question.type)) return reply(query, REFUSED)
  const answers = name === zone.name ? recordsOf(zone, question) : []
  if (answers.length > 0) return reply(query, AUTHORITATIVE, { answers })
  // Resolvers also query A, CAA and DNSKEY, and accept a negative response only if it has the SOA record.
  return reply(query, AUTHORITATIVE | (name === zone.name ? 0 : NXDOMAIN), { authorities: [soaOf(zone, zone.name)] })
}

/** An empty response with the TC flag, which tells the client to retry over TCP. */
export function truncatedAnswer(query: Packet): Buffer {
  return reply(query, TRUNCATED)
}

/** Records repeat the name exactly as queried, because resolvers randomise its case to detect spoofing. */
function recordsOf(zone: ChallengeZone, { name, type }: Question): Answer[] {
  if (type === 'TXT') return zone.values.map(data => ({ type, name, ttl: TTL_SECONDS, data }))
  if (type === 'NS') return [{ type, name, ttl: TTL_SECONDS, data: zone.nameServer }]
  // One set of records is enough for ANY (RFC 8482).
  return type === 'SOA' || String(type) === 'ANY' ? [soaOf(zone, name)] : []
}

function soaOf({ nameServer }: ChallengeZone, name: string): Answer {
  const times = { serial: 1, refresh: 3600, retry: 600, expire: 86_400, minimum: TTL_SECONDS }
  return { type: 'SOA', name, ttl: TTL_SECONDS, data: { mname: nameServer, rname: 'nobody.invalid', ...times } }
}

function reply(query: Packet, flags: number, records: Pick<Packet, 'answers' | 'authorities'> = {}): Buffer {
  const extendedRcode = flags === BADVERS ? 1 : 0
  const option = { type: 'OPT', name: '.', udpPayloadSize: UDP_BYTES_MAX, extendedRcode } as Answer
  return encode({
    type: 'response',
    id: query.id ?? 0,
    flags: ((query.flags ?? 0) & ECHOED) | (flags & ~BADVERS),
    questions: query.questions ?? [],
    additionals: ednsVersionOf(query) === undefined ? [] : [option],
    ...records,
  })
}

function ednsVersionOf({ additionals = [] }: Packet): number | undefined {
  for (const record of additionals) if (record.type === 'OPT') return record.ednsVersion
  return undefined
}
