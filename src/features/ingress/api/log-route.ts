import type { LogFilter } from '../node/proxy/read-access-log.ts'
import { isStatusPattern, LOG_TAIL_MAX, type AccessLogMessage } from '../model/ingress-log-json.ts'
import { hasHttpIngress, isIngressNode } from '../../../api/swarm/http/ingress-settings.ts'
import type { Node } from '../../../api/generated/objects.ts'
import { ShoalError } from '../../../base/errors.ts'
import { control } from '../../../http/convert/rpc-error.ts'
import type { ControlBackend } from '../../../http/routes/control-backend.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import type { Query } from '../../../http/server/query.ts'
import type { Reply } from '../../../http/server/reply.ts'
import { lastOfNodes, type ClusterLogParts, type LogNode } from './cluster-log.ts'
import { FOLLOWED_NODES_MAX, LogFollower } from '../node/follow-log.ts'

export interface LogRouteParts extends ClusterLogParts {
  readonly control: Pick<ControlBackend, 'get' | 'list'>
}

/** Answers GET /shoal/ingress/logs. */
export async function accessLogReply({ query, signal }: ApiRequest, parts: LogRouteParts): Promise<Reply> {
  const { control: backend, clock } = parts
  const filter = filterOf(query)
  const tail = query.text('tail') === 'all' ? undefined : query.integer('tail')
  if (tail !== undefined && (tail < 0 || tail > LOG_TAIL_MAX))
    throw badParameter('tail', `${tail} is not all, or a number up to ${LOG_TAIL_MAX}`)
  const [cluster] = await control(backend.list('cluster', {}, signal))
  if (!hasHttpIngress(cluster))
    throw new ShoalError(
      'failed-precondition',
      'ingress-off',
      'the HTTP ingress is off: turn it on with "shoal swarm update --http-ingress true"',
    )
  const named = await control(Promise.all(query.all('node').map(ref => backend.get('node', ref, signal))))
  const idle = named.find(node => !isIngressNode(cluster, node))
  if (idle !== undefined) throw badParameter('node', `${logNodeOf(idle).name} does not serve the HTTP ingress`)
  const isWanted = (node: Node): boolean =>
    named.length === 0 ? isIngressNode(cluster, node) : named.some(({ id }) => id === node.id)
  const listNodes = async (inner: AbortSignal): Promise<readonly LogNode[]> =>
    (await control(backend.list('node', {}, inner))).filter(isWanted).map(logNodeOf)
  const nodes = await listNodes(signal)
  const follows = query.flag('follow')
  if (follows && nodes.length > FOLLOWED_NODES_MAX)
    throw badParameter('follow', `at most ${FOLLOWED_NODES_MAX} nodes can be followed; choose some with --node`)
  async function* messages(): AsyncIterable<AccessLogMessage> {
    const startMs = clock.nowMs()
    const last = await lastOfNodes(nodes, { ...filter, tail: tail ?? LOG_TAIL_MAX }, parts, signal)
    if (last.isCut && tail === undefined)
      yield { Warning: { Message: `only the last ${LOG_TAIL_MAX} requests are shown; --until shows earlier ones` } }
    yield* last.messages
    if (follows) yield* new LogFollower(filter, startMs, { ...parts, listNodes }).follow(nodes, last.positions, signal)
  }
  return { kind: 'lines', values: messages(), progress: false }
}

function filterOf(query: Query): LogFilter {
  const statuses = query.all('status')
  const wrong = statuses.find(status => !isStatusPattern(status))
  if (wrong !== undefined) throw badParameter('status', `"${wrong}" is not a status such as 404 or 5xx`)
  const [sinceMs, untilMs] = ['since', 'until'].map(name => {
    const text = query.optional(name)
    if (text !== undefined && !/^-?\d{1,12}(\.\d+)?$/.test(text))
      throw badParameter(name, `"${text}" is not a number of seconds since 1970`)
    return text === undefined ? undefined : Math.round(Number(text) * 1000)
  })
  return { target: query.text('target'), statuses, sinceMs, untilMs }
}

function logNodeOf({ id, description, status }: Node): LogNode {
  return { id, name: description?.hostname || id, state: status?.state ?? 'unknown' }
}

function badParameter(name: string, why: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-parameter', `invalid value for the parameter ${name}: ${why}`)
}
