import { abortable } from '../../base/async/abort.ts'
import { ShoalError } from '../../base/errors.ts'
import { jsonLines } from '../../base/text/json-lines.ts'
import { API_VERSION_OF_ALL_NODES, formatApiVersion } from '../../http/server/api-version.ts'
import { forwardRequest } from '../../http/server/forward-request.ts'
import { readText } from '../../http/server/json-body.ts'
import type { TaskAccessBackend } from '../../http/task-access/task-access-backend.ts'

/**
 * Posts to a route of another node, and yields the JSON lines of its answer.
 * @throws ShoalError `node-too-old` if the node lacks the route, else `node-unreachable`
 */
export async function* askNode<T>(
  taskAccess: Pick<TaskAccessBackend, 'find'>,
  nodeId: string,
  { path, body }: { readonly path: string; readonly body: object },
  signal: AbortSignal,
): AsyncIterable<T> {
  // The connection ends with the signal.
  const connection = (await taskAccess.find({ nodeId }, signal))?.connection
  if (connection === undefined) throw unreachable('this host is no longer a manager')
  try {
    const request = {
      method: 'POST',
      path: `/v${formatApiVersion(API_VERSION_OF_ALL_NODES)}${path}`,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    }
    const answer = await abortable(forwardRequest(connection, request), signal)
    if (answer.kind !== 'answer') throw unreachable('it answered something else')
    if (answer.status === 404)
      throw new ShoalError('failed-precondition', 'node-too-old', 'it runs Shoal 0.1.0: upgrade it')
    if (answer.status !== 200) throw unreachable((await readText(answer.stream)).slice(0, 500))
    for await (const line of jsonLines<{ readonly error?: string }>(answer.stream)) {
      if (line.error !== undefined) throw unreachable(line.error)
      yield line as T
    }
  } catch (error) {
    signal.throwIfAborted()
    throw error instanceof ShoalError ? error : unreachable('the connection to it broke')
  } finally {
    connection.destroy()
  }
}

function unreachable(why: string): ShoalError {
  return new ShoalError('unavailable', 'node-unreachable', why)
}
