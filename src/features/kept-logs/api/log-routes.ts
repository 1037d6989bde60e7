import { EARLIEST, LATEST, lineTime, type LineTime } from '../../../../agent/engine/log/kept/line-time.ts'
import { isTrue } from '../../../../agent/engine/log/read-option.ts'
import type { Service } from '../../../api/generated/objects.ts'
import type { Driver } from '../../../api/generated/specs.ts'
import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import { ShoalError } from '../../../base/errors.ts'
import { apiTimeMs } from '../../../http/convert/api-time.ts'
import { control, lookup } from '../../../http/convert/rpc-error.ts'
import type { ControlBackend } from '../../../http/routes/control-backend.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import type { Query } from '../../../http/server/query.ts'
import { json, type Reply } from '../../../http/server/reply.ts'
import { SEARCH_TAIL_MAX, type LogSearchMessage, type LogWarning, type LogPurgeResult } from '../model.ts'
import type { LogSearch } from '../node/search/search-logs.ts'
import type { LogSelection } from '../node/search/source-queue.ts'
import { lastLines, purgeOnNodes, startSearch, type ClusterLogDeps } from './cluster-logs.ts'
import { withKeepAlive } from './keep-alive.ts'

const SELECTOR_PARAMETERS = ['service', 'stack', 'task'] as const
/**
 * Log drivers that are readable without the dual-logging cache. The empty name is the daemon's default driver, which is
 * usually such a driver.
 */
const FILE_DRIVERS = ['', 'json-file', 'local']

export interface LogRouteDeps extends ClusterLogDeps {
  readonly control: Pick<ControlBackend, 'get' | 'list'>
}

interface ResolvedSelection extends LogSelection {
  /** Describes the selection in error messages, such as "service web". */
  readonly name: string
  /** Whether the service, stack or task still exists in the cluster. */
  readonly exists: boolean
  readonly unreadable: readonly LogWarning[]
}

/** Handles GET /shoal/logs. @param confined for a deployer: a backend that is restricted to the deployer's stacks */
export async function searchReply(
  { query, signal }: ApiRequest,
  deps: LogRouteDeps,
  confined?: LogRouteDeps['control'],
): Promise<Reply> {
  const filter = await parseSearchFilter(query)
  const { name, exists, unreadable, ...selection } = await resolveSelection(query, confined ?? deps.control, signal)
  // Deployers cannot search removed services, because the name alone does not prove which stack owned the service.
  if (confined !== undefined && !exists) throw new ShoalError('not-found', 'no-such-logs', `there is no ${name}`)
  const nodes = await control(deps.control.list('node', {}, signal))
  const stop = new AbortController()
  const search = { ...selection, ...filter }
  const { hasLogs, warnings, messages } = await startSearch(nodes, search, deps, AbortSignal.any([signal, stop.signal]))
  if (!exists && !hasLogs) throw noLogs(name, warnings)
  async function* all(inner: AbortSignal): AsyncIterable<LogSearchMessage> {
    inner.addEventListener('abort', () => stop.abort(), { once: true })
    const Warnings = [...warnings, ...unreadable]
    yield Warnings.length === 0 ? {} : { Warnings }
    yield* filter.tail === undefined ? messages : lastLines(messages, filter.tail)
  }
  return { kind: 'lines', values: withKeepAlive(all, {}, deps.clock, signal), progress: false }
}

/** Answers DELETE /shoal/logs/{name}. */
export async function purgeReply({ params, signal }: ApiRequest, deps: LogRouteDeps): Promise<Reply<LogPurgeResult>> {
  const ref = params['name'] ?? ''
  const { name, exists, services } = await resolveService(ref, deps.control, signal)
  const nodes = await control(deps.control.list('node', {}, signal))
  const { hadLogs, purge } = await purgeOnNodes(nodes, services[0] ?? ref, deps, signal)
  if (!exists && !hadLogs) throw noLogs(name, purge.Warnings)
  return json(purge)
}

async function parseSearchFilter(query: Query): Promise<Omit<LogSearch, keyof LogSelection>> {
  const [pattern, ignoreCase] = [query.text('grep'), query.flag('ignoreCase')]
  // Refuses an invalid pattern before any node is asked.
  if (pattern !== '') (await import('../../../base/go-regexp/go-regexp-grep.ts')).toGrepPattern(pattern, ignoreCase)
  const tail = query.text('tail') === 'all' ? undefined : query.integer('tail')
  if (tail !== undefined && (tail < 0 || tail > SEARCH_TAIL_MAX))
    throw badParameter(`invalid value for "tail": ${tail} is not all, or a number up to ${SEARCH_TAIL_MAX}`)
  const [since, until] = [parseTimeParameter(query, 'since'), parseTimeParameter(query, 'until')]
  if (since !== undefined && until !== undefined && since > until)
    throw badParameter(`"since" (${since}) is later than "until" (${until})`)
  return { pattern, ignoreCase, since, until, tail }
}

/** Parses a time parameter with nanosecond precision, so that a client can page from a line's exact timestamp. */
function parseTimeParameter(query: Query, name: string): LineTime | undefined {
  const text = query.optional(name)
  if (text === undefined) return undefined
  const second = apiTimeMs(text.replace(/\.\d{1,9}(?=$|[Z+-])/i, ''), name) / 1000
  const ns = Number((/\.(\d+)/.exec(text)?.[1] ?? '').padEnd(9, '0'))
  return second < 0 ? EARLIEST : second * 1000 > Date.parse(LATEST) ? LATEST : lineTime({ second, ns })
}

async function resolveSelection(
  query: Query,
  backend: LogRouteDeps['control'],
  signal: AbortSignal,
): Promise<ResolvedSelection> {
  const [given, ...others] = SELECTOR_PARAMETERS.flatMap(kind => query.all(kind).map(ref => ({ kind, ref })))
  if (given === undefined || given.ref === '' || others.length > 0)
    throw badParameter(`give one of the parameters ${SELECTOR_PARAMETERS.join(', ')}`)
  const { kind, ref } = given
  if (kind === 'service') return resolveService(ref, backend, signal)
  const name = `${kind} ${ref}`
  if (kind === 'task') {
    const task = await lookup(backend.get('task', ref, signal))
    const service = task.serviceAnnotations?.name ?? ''
    const unreadable = logDriverWarnings(service, task.logDriver ?? task.spec?.logDriver)
    return { name, exists: true, services: [service], stack: '', task: task.id, unreadable }
  }
  const found = await control(backend.list('service', { label: [`${STACK_LABEL}=${ref}`] }, signal))
  const services = found.map(({ spec }) => spec?.annotations?.name ?? '')
  return {
    name,
    exists: found.length > 0,
    services,
    stack: ref,
    task: '',
    unreadable: found.flatMap(serviceLogWarnings),
  }
}

/** Resolves a service by name or id. If none is found, `ref` is taken as the name of a removed service. */
async function resolveService(
  ref: string,
  backend: LogRouteDeps['control'],
  signal: AbortSignal,
): Promise<ResolvedSelection> {
  const service = await lookup(backend.get('service', ref, signal)).catch((error: unknown) => {
    if (!(error instanceof ShoalError) || error.kind !== 'not-found') throw error
    return undefined
  })
  const services = [service?.spec?.annotations?.name ?? ref]
  const unreadable = service === undefined ? [] : serviceLogWarnings(service)
  return { name: `service ${ref}`, exists: service !== undefined, services, stack: '', task: '', unreadable }
}

function serviceLogWarnings({ spec }: Service): readonly LogWarning[] {
  return logDriverWarnings(spec?.annotations?.name ?? '', spec?.task?.logDriver)
}

/**
 * Warns if a service's log driver stores nothing to search. Otherwise the service would just seem to have no matches.
 */
function logDriverWarnings(service: string, driver: Driver | undefined): readonly LogWarning[] {
  const isUncached = !FILE_DRIVERS.includes(driver?.name ?? '') && isTrue(driver?.options['cache-disabled'])
  if (driver?.name !== 'none' && !isUncached) return []
  const why = isUncached ? 'the log option cache-disabled' : 'the log driver none'
  return [
    { Message: `the tasks of ${service} keep no log to search, because of ${why}`, Node: '', Reason: 'unreadable' },
  ]
}

function noLogs(name: string, warnings: readonly LogWarning[]): ShoalError {
  const unasked = warnings.map(({ Message }) => `; ${Message}`).join('')
  return new ShoalError('not-found', 'no-such-logs', `there is no ${name}, and no kept log of one${unasked}`)
}

function badParameter(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-parameter', message)
}
