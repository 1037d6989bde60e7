import type { NodeLoadAnswer } from '../../api/swarm/select-load.ts'
import { forwardRequest } from '../../http/server/forward-request.ts'
import { readText } from '../../http/server/json-body.ts'
import type { TaskAccessBackend } from '../../http/task-access/task-access-backend.ts'
import type { LoadQuery } from './node-survey.ts'

/** Reads another node's load through task access. Undefined if the node is of an older build. */
export async function queryNodeLoad(
  taskAccess: Pick<TaskAccessBackend, 'find'>,
  nodeId: string,
  { keys, range }: LoadQuery,
  signal: AbortSignal,
): Promise<NodeLoadAnswer | undefined> {
  const connection = (await taskAccess.find({ nodeId }, signal))?.connection
  if (connection === undefined) return undefined
  try {
    const query = new URLSearchParams([...keys.map((key): [string, string] => ['history', key]), ['range', range]])
    const path = `/shoal/load?${query.toString()}`
    const answer = await forwardRequest(connection, { method: 'GET', path, headers: {}, body: undefined })
    if (answer.kind !== 'answer' || answer.status !== 200) return void answer.stream.destroy()
    return JSON.parse(await readText(answer.stream)) as NodeLoadAnswer
  } finally {
    connection.destroy()
  }
}
