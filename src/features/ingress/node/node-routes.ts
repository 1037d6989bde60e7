import { list, object, STRINGS } from '../../../http/json/shape.ts'
import { json, type Reply } from '../../../http/server/reply.ts'
import { route, type Route } from '../../../http/server/route.ts'
import type { LogRequest, NodeIngress, ProbeRequest } from './node-ingress.ts'

const PROBE = object({
  routes: list(object({ url: 'string', service: 'string', port: 'integer', protocol: 'string' })),
  connectsOnly: 'boolean',
  turn: 'integer',
})
const LOG = object({
  target: 'string',
  statuses: STRINGS,
  sinceMs: 'number',
  untilMs: 'number',
  tail: 'integer',
  after: object({ file: 'integer', offset: 'integer' }),
})

/**
 * The routes by which managers ask a node; remote-ingress.ts calls them.
 * @param guard throws if managers may not look into this node's containers
 */
export function nodeIngressRoutes(own: NodeIngress, guard: () => void): readonly Route[] {
  // With `progress`, a failure becomes the last line.
  const lines = (values: AsyncIterable<unknown>): Reply => ({ kind: 'lines', values, progress: true })
  return [
    route('POST', '/shoal/ingress/probe', async request =>
      lines(own.probe(await request.json<ProbeRequest>(PROBE), request.signal)),
    ),
    route('POST', '/shoal/ingress/log', async request =>
      lines(own.log(await request.json<LogRequest>(LOG), request.signal)),
    ),
    route('POST', '/shoal/ingress/traffic', async request => json(await own.traffic(request.signal))),
    route('POST', '/shoal/ingress/listeners', async request => {
      guard()
      const { task } = await request.json<{ readonly task: string }>(object({ task: 'string' }))
      return json(await own.listeners(task, request.signal))
    }),
  ]
}
