import { isInScope, type StackScope } from '../../../api/swarm/stack-scope.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { isTaskDesired, isTaskServing } from '../../../api/swarm/task-state.ts'
import type { FeatureDeps } from '../../../daemon/feature.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import { control } from '../../../http/convert/rpc-error.ts'
import type { ServiceListeners } from '../model.ts'
import type { CheckDeps } from './check-routes.ts'

const NODE_TIMEOUT_MS = 5_000

/** Where the newest serving task of a service listens. Empty if there is no such task, or its node does not answer. */
export async function readListeners(
  { serviceId, scope }: { readonly serviceId: string; readonly scope: StackScope | undefined },
  { control: backend, ingressOf, clock }: CheckDeps & Pick<FeatureDeps, 'control'>,
  signal: AbortSignal,
): Promise<ServiceListeners> {
  const [task] = (await control(backend.list('task', { service: [serviceId] }, signal)))
    .filter(each => isTaskServing(each) && isTaskDesired(each))
    .filter(each => scope === undefined || isInScope(scope, stackOf(each.serviceAnnotations)))
    .sort((a, b) => (b.status?.appliedAtMs ?? 0) - (a.status?.appliedAtMs ?? 0))
  if (task === undefined) return {}
  using deadline = new Deadline(clock, NODE_TIMEOUT_MS, signal)
  try {
    const sockets = await ingressOf(task.nodeId).listeners(task.status?.container?.containerId ?? '', deadline.signal)
    return {
      Sockets: sockets.map(({ address, port }) => ({ Address: address, Port: port })),
      RunningMs: clock.nowMs() - (task.status?.appliedAtMs ?? 0),
    }
  } catch {
    signal.throwIfAborted()
    return {}
  }
}
