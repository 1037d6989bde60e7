import { warmCodecs } from '../../api/codec/warm-codecs.ts'
import type { Clock } from '../../base/clock.ts'
import { nodeToJson } from '../../http/convert/node.ts'
import { secretToJson } from '../../http/convert/secret.ts'
import { serviceToJson } from '../../http/convert/service.ts'
import { taskToJson } from '../../http/convert/task.ts'
import type { SystemBackend } from '../../http/routes/system.ts'

/** Delay before the warm-up, because a host that is creating or joining a cluster has more urgent work. */
const DELAY_MS = 1000
/** Later rounds run with the types that V8 has seen in earlier ones. */
const ROUNDS = 10

/**
 * Runs the code that answers the reads of a cluster before a user asks. V8 compiles functions at their first call, so
 * the first `docker node ls` took the daemon five to ten times as much processor time as the second.
 */
export async function warmUp(system: Pick<SystemBackend, 'info'>, clock: Clock, signal: AbortSignal): Promise<void> {
  await clock.sleep(DELAY_MS, signal)
  await system.info()
  for (let round = 0; round < ROUNDS; round++) {
    await clock.sleep(0, signal)
    const { objects, statuses } = warmCodecs()
    JSON.stringify(
      objects.map(({ service, task, node, secret }) => [
        service && serviceToJson(service, statuses[0] && { status: statuses[0] }),
        task && taskToJson(task, new Map()),
        node && nodeToJson(node),
        secret && secretToJson(secret),
      ]),
    )
  }
}
