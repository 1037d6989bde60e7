import { ROLES, type AuditEntry, type Role } from '../../api/dashboard/access.ts'
import { ShoalError } from '../../base/errors.ts'
import type { AccessCheck, Call } from '../server/caller.ts'
import { errorReply } from '../server/http-status.ts'
import { readText } from '../server/json-body.ts'
import { json, type Reply } from '../server/reply.ts'
import { hiddenFilter, type View } from './views.ts'
import { ROUTE_RULES, type RouteRule } from './route-rules.ts'

/** The client left before the answer, so the change may or may not have happened. The number is nginx's. */
const CLIENT_GONE = 499
/** Query parameters that give the object's name for the audit log, if the request's path and body do not. */
const NAMING_PARAMETERS = ['name', 'container', 'fromImage', 'repo', 't']
/** Routes that change nothing with `?plan=1`. */
const PLANNING_ROUTES = ['POST /shoal/stacks/{name}/file', 'POST /shoal/stacks/{name}/rollback']

export type RecordCall = (entry: Omit<AuditEntry, 'Time'>) => void

/** Applies the rules to each call, and records changes and refusals. */
export function createAccessCheck(record: RecordCall, rules = ROUTE_RULES): AccessCheck {
  // Records a handler's refusal of a deployer, even for plans and reads, which are otherwise not audited.
  const recordRefusal: RecordCall = entry => {
    if (entry.Status === 403) record(entry)
  }
  return (call, handle) => {
    const { role } = call.caller
    const rule = rules[call.route] ?? { role: 'admin', action: call.route }
    const refuse = (what: string, needed: Role): never => {
      record(entryOf(call, rule, { Who: call.caller.name(), Status: 403 }))
      throw refusal(call, what, needed)
    }
    if (rule.role === 'anyone' || (role === 'deployer' && rule.isScoped === true))
      return runAndRecord(call, rule, handle, rule.action === undefined || isPlan(call) ? recordRefusal : record)
    if (role === undefined) return refuse(call.route, rule.role)
    if (role === 'deployer' || ROLES.indexOf(role) < ROLES.indexOf(rule.role)) {
      // The docker CLI tries the next kind of object after an error with the words "not supported".
      if (rule.isProbed === true) throw refusal(call, `not supported for your role: ${call.route}`, rule.role)
      return refuse(call.route, rule.role)
    }
    const filter = role !== 'admin' && rule.hasFilters === true ? hiddenFilter(call.query) : undefined
    if (filter !== undefined) return refuse(`the filter ${filter}`, 'admin')
    const answer = (): Promise<Reply> | Reply => {
      if (role === 'admin') return handle()
      const reply = handle(rule.query?.(call.query))
      const { view } = rule
      return view === undefined ? reply : Promise.resolve(reply).then(async whole => applyView(whole, view))
    }
    return rule.action === undefined || isPlan(call) ? answer() : runAndRecord(call, rule, answer, record)
  }
}

async function runAndRecord(
  call: Call,
  rule: RouteRule,
  answer: () => Promise<Reply> | Reply,
  record: RecordCall,
): Promise<Reply> {
  const Who = call.caller.name()
  try {
    const reply = await answer()
    record(entryOf(call, rule, { Who, Status: statusOf(reply) }))
    return reply
  } catch (error) {
    record(entryOf(call, rule, { Who, Status: call.signal.aborted ? CLIENT_GONE : errorReply(error).status }))
    throw error
  }
}

function isPlan({ route, query }: Call): boolean {
  return PLANNING_ROUTES.includes(route) && query.text('plan') === '1'
}

function entryOf(call: Call, rule: RouteRule, rest: Pick<AuditEntry, 'Who' | 'Status'>): Omit<AuditEntry, 'Time'> {
  const { caller, params, query } = call
  const inQuery = (): string | undefined => NAMING_PARAMETERS.map(name => query.text(name)).find(text => text !== '')
  const name = params['id'] ?? params['name'] ?? call.nameInBody() ?? inQuery() ?? ''
  return {
    ...rest,
    Role: caller.role ?? 'viewer',
    Via: caller.via,
    Action: rule.action ?? rule.refusedAction ?? call.route,
    Object: rule.isName?.(name) === false ? '' : name,
  }
}

function statusOf(reply: Reply): number {
  if ('status' in reply) return reply.status
  return ['array', 'later', 'lines', 'stream'].includes(reply.kind) ? 200 : 101
}

function refusal({ caller }: Call, what: string, needed: Role): ShoalError {
  const has = caller.role === undefined ? 'no role in "api-roles" of daemon.json' : `the role ${caller.role}`
  return new ShoalError('permission-denied', 'role-too-low', `${what} needs the role ${needed}; you have ${has}`)
}

async function applyView(reply: Reply, view: View): Promise<Reply> {
  switch (reply.kind) {
    case 'json':
      return { ...reply, body: Array.isArray(reply.body) ? reply.body.map(item => view(item)) : view(reply.body) }
    case 'array':
      return { ...reply, items: eachItem(reply.items, view) }
    case 'lines':
      return { ...reply, values: eachLine(reply.values, view) }
    // A response forwarded from the node that has the task's container.
    case 'answer':
      return json(view(JSON.parse(await readText(reply.stream))), reply.status)
    default:
      if (reply.kind === 'text' && reply.status >= 400) return reply
      throw new ShoalError('internal', 'unexpected-value', `a reply of the kind ${reply.kind} cannot be filtered`)
  }
}

function* eachItem(items: Iterable<unknown>, view: View): Iterable<unknown> {
  for (const item of items) yield view(item)
}

async function* eachLine(values: AsyncIterable<unknown>, view: View): AsyncIterable<unknown> {
  for await (const value of values) {
    const shown = view(value)
    if (shown !== undefined) yield shown
  }
}
