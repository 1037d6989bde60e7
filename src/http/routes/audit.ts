import type { AuditEntry } from '../../api/dashboard/access.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import type { RecordCall } from '../access/access-check.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { forwardRequest } from '../server/forward-request.ts'
import { readText } from '../server/json-body.ts'
import { json } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { TaskAccessBackend } from '../task-access/task-access-backend.ts'
import type { ControlBackend } from './control-backend.ts'
import type { EventsBackend } from './events.ts'

const LIMIT_DEFAULT = 200
const LIMIT_MAX = 1000
/** Managers that take longer are left out of the answer. */
const OTHERS_TIMEOUT_MS = 2_000

/** This host's audit log. */
export interface AuditBackend {
  readonly record: RecordCall
  /** Newest first. */
  newest(limit: number): readonly AuditEntry[]
  /** The entries as events of the type `audit`. */
  readonly events: EventsBackend
}

export interface OtherManagers {
  readonly taskAccess: TaskAccessBackend
  readonly control: Pick<ControlBackend, 'list'>
  readonly clock: Clock
}

/** @param others absent: only this host's entries */
export function auditRoutes(audit: Pick<AuditBackend, 'newest'>, others?: OtherManagers): readonly Route[] {
  return [
    route('GET', '/shoal/audit', async request => {
      const limit = limitOf(request)
      const elsewhere = others === undefined ? [] : await askManagers(others, limit)
      const all = [...audit.newest(limit), ...elsewhere]
      return json(all.sort((a, b) => Date.parse(b.Time) - Date.parse(a.Time)).slice(0, limit))
    }),
  ]
}

function limitOf({ query }: ApiRequest): number {
  const limit = query.integer('limit') ?? LIMIT_DEFAULT
  if (limit < 1) throw new ShoalError('invalid-argument', 'bad-parameter', 'the parameter limit must be at least 1')
  return Math.min(limit, LIMIT_MAX)
}

/** Never rejects: this host's entries matter most when the cluster is in trouble. */
async function askManagers({ taskAccess, control, clock }: OtherManagers, limit: number): Promise<AuditEntry[]> {
  const self = taskAccess.self()
  if (self === undefined) return []
  const stop = new AbortController()
  const entries: AuditEntry[] = []
  const ask = async (nodeId: string): Promise<void> => {
    const { connection } = (await taskAccess.find({ nodeId }, stop.signal)) ?? {}
    if (connection === undefined) return
    const path = `/shoal/audit?limit=${limit}`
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
