import type { NodeLoadAnswer } from '../../api/swarm/select-load.ts'
import { forwardRequest } from '../../http/server/forward-request.ts'
import { readText } from '../../http/server/json-body.ts'
import type { TaskAccessBackend } from '../../http/task-access/task-access-backend.ts'

/** Reads another node's load through task access. Undefined if the node is of an older build. */
export async function askNode(
  taskAccess: Pick<TaskAccessBackend, 'find'>,
  nodeId: string,
  keys: readonly string[],
  signal: AbortSignal,
): Promise<NodeLoadAnswer | undefined> {
  const connection = (await taskAccess.find({ nodeId }, signal))?.connection
  if (connection === undefined) return undefined
  try {
    const path = `/shoal/load?${new URLSearchParams(keys.map(key => ['history', key] as [string, string])).toString()}`
    const answer = await forwardRequest(connection, { method: 'GET', path, headers: {}, body: undefined })
    if (answer.kind !== 'answer' || answer.status !== 200) return void answer.stream.destroy()
    return JSON.parse(await readText(answer.stream)) as NodeLoadAnswer
  } finally {
    connection.destroy()
  }
}
