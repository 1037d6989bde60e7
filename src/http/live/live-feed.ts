import { SOCKET_PROTOCOL, type Role } from '../../api/dashboard/access.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { CLOSE_TRY_LATER, type MessageSocket } from '../server/message-socket.ts'
import type { Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { LiveBackend } from './live-backend.ts'
import { LiveConnection, type ConnectionDeps } from './live-connection.ts'
import type { LoadBackend } from './load-backend.ts'
import { PageQuota } from './page-shares.ts'
import { REQUEST_BYTES_MAX } from './read-request.ts'
import { SharedWatch } from './shared-watch.ts'

export interface LiveFeedDeps {
  readonly backend: LiveBackend
  /** Absent: requests for load get no answer. */
  readonly load?: LoadBackend | undefined
  readonly clock: Clock
  readonly logger: Logger
}

/** The WebSocket `GET /shoal/live`. Dispose it after the server has closed its connections. */
export class LiveFeed implements AsyncDisposable {
  readonly #deps: ConnectionDeps
  readonly #quota = new PageQuota()

  constructor({ backend, load, clock, logger }: LiveFeedDeps) {
    const group = new TaskGroup(logger)
    this.#deps = { backend, load, clock, group, watch: new SharedWatch(backend, clock, group) }
  }

  routes(): readonly Route[] {
    return [route('GET', '/shoal/live', request => this.#upgrade(request))]
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#deps.group[Symbol.asyncDispose]()
  }

  #upgrade(request: ApiRequest): Reply {
    if (request.header('upgrade')?.toLowerCase() !== 'websocket')
      throw new ShoalError(
        'invalid-argument',
        'not-a-websocket',
        'this endpoint speaks only WebSocket: send an Upgrade: websocket request',
      )
    const { role: given = 'admin' } = request.caller ?? {}
    const [role, name] = [given === 'deployer' ? 'viewer' : given, request.caller?.name() ?? '']
    return {
      kind: 'messages',
      protocol: SOCKET_PROTOCOL,
      messageBytesMax: REQUEST_BYTES_MAX,
      serve: socket => this.#serve(socket, role, name),
    }
  }

  #serve(socket: MessageSocket, role: Role, name: string): void {
    const reservation = this.#quota.take(role, name)
    // Browsers show the reason of a close, but not the body of a refused handshake.
    if (typeof reservation === 'string') return socket.close(CLOSE_TRY_LATER, reservation)
    this.#deps.group.run('serve a dashboard page', async () =>
      new LiveConnection(socket, this.#deps).serve().finally(() => reservation[Symbol.dispose]()),
    )
  }
}
