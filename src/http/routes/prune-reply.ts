import { Channel } from '../../base/async/channel.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { isAtLeast } from '../server/api-version.ts'
import { afterFirstValue } from '../server/first-value.ts'
import { json, type Reply } from '../server/reply.ts'

/** A reader with a longer backlog of deletions is disconnected. */
const QUEUE_MAX = 65_536

/**
 * The report of a prune. With `stream`, since API 1.56, each deletion is sent as a line when it happens, and the report
 * is the last line.
 */
export async function pruneReply(
  { query, version }: Pick<ApiRequest, 'query' | 'version'>,
  prune: (onDeleted: (id: string) => void) => Promise<object>,
): Promise<Reply> {
  if (!query.flag('stream') || !isAtLeast(version, 56)) return json(await prune(() => undefined))
  const lines = new Channel<object>(QUEUE_MAX)
  prune(id => void lines.push({ id, status: 'Deleted' })).then(
    report => {
      lines.push({ aux: report })
      lines.close()
    },
    (error: unknown) => lines.fail(error),
  )
  return { kind: 'lines', progress: true, format: 'application/jsonl', values: await afterFirstValue(lines) }
}
