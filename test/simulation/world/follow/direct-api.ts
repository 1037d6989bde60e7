import type { IncomingMessage } from 'node:http'
import { Readable } from 'node:stream'
import type { Answer, Path } from '../../../../src/api/engine/answers.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { ApiClient, apiError, type ApiRequest as ClientRequest } from '../../../../src/client/api-client.ts'
import { shaped, type Shape } from '../../../../src/http/json/shape.ts'
import type { ControlBackend } from '../../../../src/http/routes/control-backend.ts'
import { LoggedTasks } from '../../../../src/http/routes/logged-tasks.ts'
import { serviceRoutes } from '../../../../src/http/routes/services.ts'
import { stackRoutes } from '../../../../src/http/routes/stacks.ts'
import { taskRoutes } from '../../../../src/http/routes/tasks.ts'
import type { ApiRequest } from '../../../../src/http/server/api-request.ts'
import { API_VERSION_OF_ALL_NODES } from '../../../../src/http/server/api-version.ts'
import { errorReply } from '../../../../src/http/server/http-status.ts'
import { Query } from '../../../../src/http/server/query.ts'
import { json } from '../../../../src/http/server/reply.ts'
import { route } from '../../../../src/http/server/route.ts'
import { Router } from '../../../../src/http/server/router.ts'
import { IMAGE_UPDATES } from '../image-updates/feature.ts'
import type { World } from '../world.ts'

const ENDPOINT = { kind: 'unix', path: '/simulated.sock' } as const
const NO_BODY = Readable.from([])
const NO_NETWORKS = { list: async () => [], inspect: async (ref: string) => notFound(ref) }

/** The command line's client, which calls the daemon's routes for stacks, services and tasks without a socket. */
export class DirectApi extends ApiClient {
  readonly #router: Router
  readonly #signal: AbortSignal

  /** @param signal ends the client, as the end of its process does */
  constructor(world: World, control: ControlBackend, clock: Clock, signal: AbortSignal) {
    super(ENDPOINT)
    this.#signal = signal
    const { registry } = world.observerOf(IMAGE_UPDATES)
    this.#router = new Router([
      ...stackRoutes(control, NO_NETWORKS),
      ...serviceRoutes(control, NO_NETWORKS, world.sim.random),
      ...taskRoutes(control, new LoggedTasks(control, clock)),
      route('GET', '/distribution/{name...}/json', ({ params: { name = '' } }) =>
        json({ Descriptor: { digest: registry.answer({ topic: 'digest', reference: name })[0] } }),
      ),
    ])
  }

  override async json<M extends string, P extends string>(
    method: M,
    path: Path<M, P>,
    request: ClientRequest = {},
  ): Promise<Answer<M, P>> {
    this.#signal.throwIfAborted()
    try {
      const { handler, params } = this.#router.find(method, path) ?? notFound(path)
      const reply = await handler(serverRequest(request, params, this.#signal))
      const body = reply.kind === 'array' ? [...reply.items] : reply.kind === 'json' ? reply.body : undefined
      return body as Answer<M, P>
    } catch (error) {
      if (!(error instanceof ShoalError) || this.#signal.aborted) throw error
      const { status, body } = errorReply(error)
      throw apiError(status, JSON.stringify(body), ENDPOINT, path)
    }
  }

  override async stream(_method: string, path: string): Promise<IncomingMessage> {
    return notFound(path)
  }
}

function serverRequest(given: ClientRequest, params: ApiRequest['params'], signal: AbortSignal): ApiRequest {
  const { query = {}, headers = {}, body } = given
  const read = async <T>(shape: Shape): Promise<T> => shaped(shape, JSON.parse(JSON.stringify(body ?? {}))) as T
  const pairs = Object.entries(query).map(([name, value]): [string, string] => [name, String(value)])
  return {
    ...{ version: API_VERSION_OF_ALL_NODES, writtenFor: API_VERSION_OF_ALL_NODES, params, signal, stopping: signal },
    ...{ body: NO_BODY, json: read, optionalJson: read },
    query: new Query(new URLSearchParams(pairs).toString()),
    header: name => headers[name]?.toString(),
  }
}

function notFound(what: string): never {
  throw new ShoalError('not-found', 'no-such-object', `${what} is not simulated`)
}
