import type { NetworkTable } from '../../../api/generated/dispatcher.ts'
import type { TaskResponses } from '../../../api/generated/updates.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { ResponseCounter } from './response-counter.ts'

const INTERVAL_MIN_MS = 500
/** So that the leader gets at most a hundred reports a second. */
const INTERVAL_PER_NODE_MS = 10

export interface ReportParts {
  readonly ingress: {
    /** Undefined while this host serves no routes. */
    readonly table: NetworkTable | undefined
    untilNewTable(signal: AbortSignal): Promise<void>
    newCounter(): Pick<ResponseCounter, 'read'>
  }
  readonly send: (tasks: readonly TaskResponses[], signal: AbortSignal) => Promise<unknown>
  readonly clock: Clock
  readonly logger: Logger
}

/** Tells the leader the responses of the services whose updates it checks. Does nothing while there is none. */
export async function reportResponses(
  { ingress, send, clock, logger }: ReportParts,
  signal: AbortSignal,
): Promise<never> {
  for (let counter; ;) {
    const { services = [], nodes = [] } = ingress.table ?? {}
    const wanted = new Set(services.filter(({ countsResponses }) => countsResponses).map(({ name }) => name))
    if (wanted.size === 0) {
      counter = undefined
      await ingress.untilNewTable(signal)
      continue
    }
    counter ??= ingress.newCounter()
    try {
      const tasks = await counter.read(wanted, clock.nowMs())
      if (tasks.length > 0) await send(tasks, signal)
    } catch (err) {
      signal.throwIfAborted()
      logger.debug('the responses of tasks are not reported', { err })
    }
    await clock.sleep(Math.max(INTERVAL_MIN_MS, nodes.length * INTERVAL_PER_NODE_MS), signal)
  }
}
