import { SOCKET_PROTOCOL, type Role } from '../../api/dashboard/access.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { requireWebSocket, type ApiRequest } from '../server/api-request.ts'
import { CLOSE_TRY_LATER, type MessageSocket } from '../server/message-socket.ts'
import type { Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { LiveBackend, LoadBackend } from './live-backend.ts'
import { LiveConnection, type ConnectionDeps } from './live-connection.ts'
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
    requireWebSocket(request)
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

export const PAGES_MAX = 64
/** Maximum open pages per viewer or operator. */
export const PERSON_PAGES_MAX = 16
/** A role may open a page only while fewer than this are open in total, which leaves room for higher roles. */
const TOTAL_MAX_BY_ROLE: Readonly<Record<Role, number>> = {
  viewer: PAGES_MAX - 16,
  operator: PAGES_MAX - 8,
  admin: PAGES_MAX,
}

/** Limits a daemon's open dashboard pages per person and role, so that nobody can lock out others. */
export class PageQuota {
  readonly #open: string[] = []

  /** Counts one more open page. @returns a reservation to dispose when the page closes, or the reason for a refusal */
  take(role: Role, name: string): Disposable | string {
    const person = `${role} ${name}`
    const pagesOfPerson = this.#open.filter(each => each === person).length
    if (role !== 'admin' && pagesOfPerson >= PERSON_PAGES_MAX)
      return `you have ${pagesOfPerson} pages open; close one of them`
    if (this.#open.length >= TOTAL_MAX_BY_ROLE[role]) return `${this.#open.length} pages are open; close one of them`
    this.#open.push(person)
    return { [Symbol.dispose]: () => void this.#open.splice(this.#open.indexOf(person), 1) }
  }
}
