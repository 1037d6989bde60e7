import type { TaskAccessHandler } from '../../../agent/task-access.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { createTaskApiServer, type TaskApiDeps } from '../../http/task-access/task-api-server.ts'
import { RelayStream } from './relay-stream.ts'

export interface TaskApi extends AsyncDisposable {
  /** Serves one connection from a manager. */
  readonly serve: TaskAccessHandler
}

/** This node's Engine API for managers, limited to the containers of its tasks. */
export function createTaskApi(
  deps: Omit<TaskApiDeps, 'guard'> & {
    readonly isAllowed: () => boolean
    readonly hostname: string
    readonly clock: Clock
    readonly logger: Logger
  },
): TaskApi {
  const server = createTaskApiServer({
    ...deps,
    guard: () => {
      if (!deps.isAllowed())
        throw new ShoalError(
          'permission-denied',
          'task-access-off',
          `node ${deps.hostname} does not let managers use its containers ("swarm-task-access" is false in its ` +
            'daemon.json): ask it directly',
        )
    },
  })
  return {
    serve: async (open, signal) => {
      const stream = new RelayStream({ open, lingers: true })
      const onAbort = (): void => {
        stream.destroy(new Error('this node ends'))
      }
      signal.addEventListener('abort', onAbort, { once: true })
      server.accept(stream)
      await stream.over
      signal.removeEventListener('abort', onAbort)
    },
    [Symbol.asyncDispose]: async () => server[Symbol.asyncDispose](),
  }
}
