import type { Engine } from '../../../agent/engine/engine.ts'
import { readContainerLogs } from '../../../agent/exec/container-logs.ts'
import { encode } from '../../api/codec/codec.ts'
import type { SubscribeLogsRequest } from '../../api/generated/logs.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import type { ControlBackend } from '../../http/routes/control-backend.ts'

type Containers = Pick<Engine['containers'], 'list' | 'logs'>

const LEADER_LOST = 'the connection to the leader was lost; run the command again'

/** Only the leader can collect logs. Without one, a manager serves those of its own node's tasks, and says so. */
export function withLocalLogs(control: ControlBackend, containers: Containers): ControlBackend {
  return {
    ...control,
    async *subscribeLogs(request, signal) {
      let hasBegun = false
      try {
        for await (const batch of control.subscribeLogs(request, signal)) {
          hasBegun = true
          yield batch
        }
      } catch (error) {
        if (hasCode(error, 'rpc-unavailable'))
          throw new ShoalError('unavailable', 'rpc-unavailable', LEADER_LOST, { cause: error })
        if (hasBegun || !hasCode(error, 'no-leader')) throw error
        yield* localLogs(containers, request, signal)
        const warning = `only the tasks on this node are shown, up to now. ${messageOf(error)}`
        yield encode('SubscribeLogsMessage', { warning })
      }
    },
  }
}

async function* localLogs(
  containers: Containers,
  { selector, options }: SubscribeLogsRequest,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const { streams = [], sinceMs = 0, tail } = options ?? {}
  const wanted = {
    stdout: streams.includes('stdout'),
    stderr: streams.includes('stderr'),
    follow: false,
    sinceMs,
    ...(tail !== undefined && { tail }),
  }
  // The list has the newest first.
  for (const { Id = '', Labels } of (await containers.list({ all: true })).toReversed()) {
    const idOf = (kind: string): string => Labels?.[`com.docker.swarm.${kind}.id`] ?? ''
    const context = { serviceId: idOf('service'), nodeId: idOf('node'), taskId: idOf('task') }
    if (!selector?.serviceIds.includes(context.serviceId) && !selector?.taskIds.includes(context.taskId)) continue
    for await (const entries of readContainerLogs(containers, Id, wanted, signal))
      yield encode('SubscribeLogsMessage', { messages: entries.map(entry => ({ ...entry, context })) })
  }
}
