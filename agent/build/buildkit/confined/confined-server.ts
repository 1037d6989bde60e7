import { CONTROL_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { RpcHandler, RpcServer } from '../../../../src/base/rpc.ts'
import { BUILD_HEADER } from '../control/llb-bridge.ts'
import { rowOf } from '../control/option-table.ts'
import { enforceDecision, METHODS } from './decisions.ts'

/** Clients make ids of 25 characters. */
const ID_LENGTH_MAX = 128
/** Fields of requests with the id of a build or a session. */
const ID_FIELDS: Readonly<Record<string, readonly string[]>> = {
  [CONTROL_RPC.solve.path]: ['ref', 'session'],
  [CONTROL_RPC.status.path]: ['ref'],
}

/**
 * Prefixes a client-chosen build id, session id or folder name with the stack, so that a deployer can refer only to its
 * own. The result is unambiguous because stack names contain no colon.
 */
export function idInStack(stack: string, id: string): string {
  if (id.length <= ID_LENGTH_MAX) return `${stack}:${id}`
  throw new ShoalError('invalid-argument', 'bad-parameter', `an id has at most ${ID_LENGTH_MAX} characters`)
}

/** Serves only the methods that deployers may call, and only for the builds of one stack. */
export function confinedServer(server: Pick<RpcServer, 'handle'>, stack: string): Pick<RpcServer, 'handle'> {
  return { handle: (method, handler) => server.handle(method, confined(method.path, handler, stack)) }
}

function confined<Req, Res>(path: string, handler: RpcHandler<Req, Res>, stack: string): RpcHandler<Req, Res> {
  async function* withIds(requests: AsyncIterable<Req>): AsyncIterable<Req> {
    for await (const request of requests) {
      // Modify in place: a copy would lose the unknown fields, which a later check must see to refuse the request.
      const fields = request as Record<string, string>
      for (const name of ID_FIELDS[path] ?? []) fields[name] = idInStack(stack, fields[name] ?? '')
      yield request
    }
  }
  return async function* (requests, context) {
    enforceDecision(rowOf(path, METHODS), undefined as never, `the method ${path}`)
    const metadata = { [BUILD_HEADER]: idInStack(stack, context.metadata[BUILD_HEADER] ?? '') }
    const { identity, remoteAddress, isLocal, signal } = context
    yield* handler(withIds(requests), { identity, remoteAddress, isLocal, signal, metadata })
  }
}
