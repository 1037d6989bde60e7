/** Logs and shells, which reach a container through the managers. */
import type { TaskAccessHandler } from '../../../../agent/task-access.ts'
import { decode, make } from '../../../../src/api/codec/codec.ts'
import { RELAY_RPC } from '../../../../src/api/generated/methods.ts'
import { isTaskServing } from '../../../../src/api/swarm/task-state.ts'
import { streamOf } from '../../../../src/base/rpc.ts'
import type { Host } from '../host.ts'
import type { World } from '../world.ts'

const READ_MS = 20_000

/** The log has a line of each task that serves all the while, and none of another service. */
export async function readLogs(world: World, service: string, follow: boolean): Promise<void> {
  const control = world.control()
  const { id } = await control.get('service', service)
  const serving = (): readonly string[] =>
    world.view
      .tasksOfService(id)
      .filter(isTaskServing)
      .map(task => task.id)
  const [before, seen] = [serving(), new Set<string>()]
  const request = make('SubscribeLogsRequest', {
    selector: { serviceIds: [id] },
    options: { streams: ['stdout'], follow },
  })
  await world.forAtMost(READ_MS, async signal => {
    for await (const batch of control.subscribeLogs(request, signal))
      for (const { context } of decode('SubscribeLogsMessage', batch).messages) {
        if (context?.serviceId !== id)
          world.violate('SecretsStayPrivate', `the log of ${service} has a line of another`)
        seen.add(context?.taskId ?? '')
      }
  })
  const missing = serving().find(task => before.includes(task) && !seen.has(task) && world.containerOf(task)?.isRunning)
  if (missing !== undefined && world.hasRecovered)
    world.violate('StatusIsTrue', `the log of ${service} lacks ${world.containerOf(missing)?.name}`)
}

/** A node answers each connection with its name. */
export function answerShell({ name }: Host): TaskAccessHandler {
  return async open => {
    for await (const { end } of open(streamOf(make('RelayPart', { data: Buffer.from(name) })))) if (end) return
  }
}

/** The shell is one of the task that was named, on the node that has it. */
export function openShell(world: World, ref: string): Promise<void> {
  return world.forAtMost(READ_MS, async signal => {
    let host: string | undefined
    for await (const { found, data } of world.stream(
      RELAY_RPC.ask,
      streamOf(make('RelayPart', { target: { ref } })),
      signal,
    )) {
      const container = found && world.containerOf(found.containerId)
      host ??= found?.nodeId
      const isOther = container !== undefined && (!container.name.startsWith(`${ref} `) || container.host.name !== host)
      if (isOther || (data.length > 0 && Buffer.from(data).toString() !== host))
        world.violate('SecretsStayPrivate', `docker exec ${ref} reaches another container or node`)
    }
  })
}
