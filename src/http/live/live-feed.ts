import { SOCKET_PROTOCOL } from '../../api/dashboard/access.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { TaskGroup } from '../../base/task-group.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { CLOSE_TRY_LATER, type MessageSocket } from '../server/message-socket.ts'
import type { Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { LiveBackend } from './live-backend.ts'
import { LiveConnection, type ConnectionParts } from './live-connection.ts'
import type { LoadBackend } from './load-backend.ts'
import { REQUEST_BYTES_MAX } from './read-request.ts'
import { SharedWatch } from './shared-watch.ts'

export const PAGES_MAX = 64

export interface LiveFeedParts {
  readonly backend: LiveBackend
  /** Absent: requests for load get no answer. */
  readonly load?: LoadBackend | undefined
  readonly clock: Clock
  readonly logger: Logger
}

/** The WebSocket `GET /shoal/live`. Dispose it after the server has closed its connections. */
export class LiveFeed implements AsyncDisposable {
  readonly #parts: ConnectionParts
  #pages = 0

  constructor({ backend, load, clock, logger }: LiveFeedParts) {
    const group = new TaskGroup(logger)
    this.#parts = { backend, load, clock, group, watch: new SharedWatch(backend, clock, group) }
  }

  routes(): readonly Route[] {
    return [route('GET', '/shoal/live', request => this.#upgrade(request))]
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.group[Symbol.asyncDispose]()
  }

  #upgrade(request: ApiRequest): Reply {
    if (request.header('upgrade')?.toLowerCase() !== 'websocket')
      throw new ShoalError(
        'invalid-argument',
        'not-a-websocket',
        'this endpoint speaks only WebSocket: send an Upgrade: websocket request',
      )
    return {
      kind: 'messages',
      protocol: SOCKET_PROTOCOL,
      messageBytesMax: REQUEST_BYTES_MAX,
      serve: socket => this.#serve(socket),
    }
  }

  #serve(socket: MessageSocket): void {
    // Browsers show the reason of a close, but not the body of a refused handshake.
    if (this.#pages >= PAGES_MAX) return socket.close(CLOSE_TRY_LATER, `${PAGES_MAX} pages are open; close one of them`)
    this.#pages++
    this.#parts.group.run('serve a dashboard page', async () =>
      new LiveConnection(socket, this.#parts).serve().finally(() => this.#pages--),
    )
  }
}
