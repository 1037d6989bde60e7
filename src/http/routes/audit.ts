import { AUDIT_KINDS, auditKindOf, type AuditEntry } from '../../api/dashboard/access.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import { parseTimestampMs } from '../../base/timestamp.ts'
import type { RecordCall } from '../access/access-check.ts'
import { apiTimeMs } from '../convert/api-time.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { forwardRequest } from '../server/forward-request.ts'
import { readText } from '../server/json-body.ts'
import { json } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { TaskAccessBackend } from '../task-access/task-access-backend.ts'
import type { ControlBackend } from './control-backend.ts'
import type { EventsBackend } from './events.ts'

const LIMIT_DEFAULT = 200
/** As many entries as one daemon keeps in memory. */
const LIMIT_MAX = 3000
/** Managers that take longer are left out of the answer. */
const OTHERS_TIMEOUT_MS = 2_000

/** This host's audit log. */
export interface AuditBackend {
  readonly record: RecordCall
  /** Newest first. */
  newest(): readonly AuditEntry[]
  /** The entries as events of the type `audit`. */
  readonly events: EventsBackend
}

export interface OtherManagers {
  readonly taskAccess: TaskAccessBackend
  readonly control: Pick<ControlBackend, 'list'>
  readonly clock: Clock
}

/**
 * The route that reads the audit log.
 * @param others access to the other managers' logs; if absent, only this host's entries are returned
 */
export function auditRoutes(audit: Pick<AuditBackend, 'newest'>, others?: OtherManagers): readonly Route[] {
  return [
    route('GET', '/shoal/audit', async request => {
      const page = pageOf(request)
      const elsewhere = others === undefined ? [] : await askManagers(others, page)
      return json(select([...audit.newest(), ...elsewhere], page))
    }),
  ]
}

interface Page {
  readonly limit: number
  readonly offset: number
  /** Absent: the newest entries, with a share for each kind of entry (admin, operator, other). */
  readonly untilMs?: number
}

function pageOf({ query }: ApiRequest): Page {
  const refusal = (text: string): ShoalError =>
    new ShoalError('invalid-argument', 'bad-parameter', `the parameter ${text}`)
  const [limit = LIMIT_DEFAULT, offset = 0] = [query.integer('limit'), query.integer('offset')]
  const until = query.optional('until')
  if (limit < 1) throw refusal('limit must be at least 1')
  if (offset < 0) throw refusal('offset must not be negative')
  if (offset > 0 && until === undefined) throw refusal('offset needs until, since new entries would shift the pages')
  const untilMs =
    until?.includes('T') === true
      ? (parseTimestampMs(until) ?? NaN)
      : until === undefined
        ? undefined
        : apiTimeMs(until, 'until')
  if (Number.isNaN(untilMs)) throw refusal('until must be a time such as 2026-01-02T03:04:05Z')
  return { limit: Math.min(limit, LIMIT_MAX), offset, untilMs }
}

/** Selects a page. Without `untilMs`, a third of it is reserved for each kind, so a flood of one hides no other. */
function select(entries: readonly AuditEntry[], { limit, offset, untilMs }: Page): readonly AuditEntry[] {
  const all = entries.toSorted((a, b) => compare(b.Time, a.Time) || compare(a.Node ?? '', b.Node ?? ''))
  if (untilMs !== undefined) return all.filter(({ Time }) => Date.parse(Time) <= untilMs).slice(offset, offset + limit)
  const share = Math.floor(limit / AUDIT_KINDS.length)
  const chosen = new Set(AUDIT_KINDS.flatMap(kind => all.filter(entry => auditKindOf(entry) === kind).slice(0, share)))
  for (const entry of all) if (chosen.size < limit) chosen.add(entry)
  return all.filter(entry => chosen.has(entry))
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}

/** Fetches the other managers' entries. Never rejects: this host's entries matter most during an outage. */
async function askManagers({ taskAccess, control, clock }: OtherManagers, page: Page): Promise<AuditEntry[]> {
  const self = taskAccess.self()
  if (self === undefined) return []
  const stop = new AbortController()
  const entries: AuditEntry[] = []
  const ask = async (nodeId: string): Promise<void> => {
    const { connection } = (await taskAccess.find({ nodeId }, stop.signal)) ?? {}
    if (connection === undefined) return
    const path = `/shoal/audit?limit=${page.untilMs === undefined ? page.limit : LIMIT_MAX}`
    const answer = await forwardRequest(connection, { method: 'GET', path, headers: {}, body: undefined })
    if (answer.kind === 'answer' && answer.status === 200)
      entries.push(...(JSON.parse(await readText(answer.stream)) as AuditEntry[]))
  }
  const askAll = async (): Promise<void> => {
    const nodes = await control.list('node', { role: ['manager'] }, stop.signal)
    const others = nodes.filter(({ id, status }) => id !== self.nodeId && status?.state === 'ready')
    await Promise.allSettled(others.map(({ id }) => ask(id)))
  }
  await Promise.race([askAll(), clock.sleep(OTHERS_TIMEOUT_MS, stop.signal)]).catch(() => undefined)
  // Closes the connections.
  stop.abort()
  return entries
}
