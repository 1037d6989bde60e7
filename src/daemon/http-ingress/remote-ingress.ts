import { abortable } from '../../base/abort.ts'
import { ShoalError } from '../../base/errors.ts'
import { jsonLines } from '../../base/json-lines.ts'
import { API_VERSION_OF_ALL_NODES, formatApiVersion } from '../../http/server/api-version.ts'
import { forwardRequest } from '../../http/server/forward-request.ts'
import { readText } from '../../http/server/json-body.ts'
import type { TaskAccessBackend } from '../../http/task-access/task-access-backend.ts'
import type { Listener, NodeIngress } from './node-ingress.ts'

/** The ingress of a node, by its id. Calls throw `node-too-old` for a node of 0.1.0, else `node-unreachable`. */
export type IngressOf = (nodeId: string) => NodeIngress

export function ingressOfNodes(taskAccess: Pick<TaskAccessBackend, 'find' | 'self'>, own: NodeIngress): IngressOf {
  return nodeId => {
    if (taskAccess.self()?.nodeId === nodeId) return own
    const ask = <T>(name: string, body: object, signal: AbortSignal): AsyncIterable<T> =>
      askNode(taskAccess, nodeId, { path: `/shoal/ingress/${name}`, body }, signal)
    return {
      probe: (request, signal) => ask('probe', request, signal),
      log: (request, signal) => ask('log', request, signal),
      listeners: async (task, signal) => {
        for await (const listeners of ask<readonly Listener[]>('listeners', { task }, signal)) return listeners
        return []
      },
    }
  }
}

async function* askNode<T>(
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
