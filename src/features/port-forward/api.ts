import type { Duplex } from 'node:stream'
import { supports, versionNeeded } from '../../api/swarm/capability.ts'
import { stateOf } from '../../api/swarm/task-state.ts'
import { ShoalError } from '../../base/errors.ts'
import type { FeatureApi, FeatureDeps } from '../../daemon/feature.ts'
import { admin, ruledRoute } from '../../http/access/route-rules.ts'
import type { ApiRequest } from '../../http/server/api-request.ts'
import { forwardRequest } from '../../http/server/forward-request.ts'
import { readText } from '../../http/server/json-body.ts'
import type { Reply } from '../../http/server/reply.ts'
import { joinStreams } from '../../system/join-streams.ts'
import { TUNNEL_PROTOCOL, tunnelReply } from './node.ts'

type Deps = Pick<FeatureDeps, 'control' | 'taskAccess' | 'engine' | 'sockets' | 'clock'>

/** The API route that opens a tunnel to the TCP ports of a task on any node (D-865). */
export function portForwardApi(deps: Deps): FeatureApi {
  return {
    routes: [
      ruledRoute('POST', '/shoal/tasks/{id}/port-forward', admin('task port-forward'), request =>
        openTunnelToTask(deps, request),
      ),
    ],
  }
}

async function openTunnelToTask(deps: Deps, request: ApiRequest): Promise<Reply> {
  const { params, signal } = request
  if (request.header('upgrade')?.toLowerCase() !== TUNNEL_PROTOCOL)
    throw new ShoalError('invalid-argument', 'bad-header', `a tunnel needs the header Upgrade: ${TUNNEL_PROTOCOL}`)
  const task = await deps.control.get('task', params.id ?? '', signal)
  const containerId = task.status?.container?.containerId ?? ''
  if (containerId === '' || !['starting', 'running'].includes(stateOf(task)))
    throw new ShoalError('conflict', 'not-running', `task ${params.id} is not running: its state is ${stateOf(task)}`)
  const node = await deps.control.get('node', task.nodeId, signal)
  if (!supports(node, 'port-forward')) {
    const message = `node ${node.description?.hostname} needs ${versionNeeded('port-forward')} to forward ports`
    throw new ShoalError('conflict', 'node-too-old', message)
  }
  const connection = (await deps.taskAccess.find({ nodeId: task.nodeId }, signal))?.connection
  return connection === undefined ? tunnelReply(deps, containerId) : proxyToNode(connection, containerId)
}

async function proxyToNode(connection: Duplex, containerId: string): Promise<Reply> {
  const answer = await forwardRequest(connection, {
    method: 'POST',
    path: `/shoal/containers/${containerId}/port-forward`,
    headers: { connection: 'Upgrade', upgrade: TUNNEL_PROTOCOL },
    body: undefined,
  })
  if (answer.kind === 'upgraded')
    return { kind: 'upgrade', protocol: TUNNEL_PROTOCOL, take: client => joinStreams(client, answer.stream) }
  const body = await readText(answer.stream)
  connection.destroy()
  return { kind: 'text', status: answer.status, body, headers: { 'Content-Type': 'application/json' } }
}
