import { ShoalError } from '../../../base/errors.ts'
import type { NodeFeature } from '../../../daemon/node-feature.ts'
import { route, type Route } from '../../../http/server/route.ts'
import { tunnelReply, type ContainerPortParts } from './container-ports.ts'

/** Connects tunnels to the ports of this node's tasks. */
export const PORT_FORWARD_NODE: NodeFeature = {
  routes: (deps, guard) => [nodePortForwardRoute(deps, { guard, isOfTask: deps.isOfTask })],
}

/** The node's end of a tunnel that a manager passes on. */
export function nodePortForwardRoute(
  parts: ContainerPortParts,
  { guard, isOfTask }: { readonly guard: () => void; readonly isOfTask: (containerId: string) => boolean },
): Route {
  return route('POST', '/shoal/containers/{id}/port-forward', ({ params: { id = '' } }) => {
    guard()
    if (!isOfTask(id)) throw new ShoalError('not-found', 'no-such-container', `No such container: ${id}`)
    return tunnelReply(parts, id)
  })
}
