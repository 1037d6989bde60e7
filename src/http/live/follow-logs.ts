import { wholeCharactersEnd } from '../../base/text/whole-characters.ts'
import { decode, make } from '../../api/codec/codec.ts'
import { ContextCache, readLogBatch, type EncodedLine } from '../../api/codec/log-batch.ts'
import type { LogsRequest } from '../../api/dashboard/live.ts'
import type { SubscribeLogsRequest } from '../../api/generated/logs.ts'
import type { Clock } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import { LogPositions } from '../convert/log-positions.ts'
import type { LiveBackend } from './live-backend.ts'
import type { LogSender } from './log-sender.ts'
import { TAIL_MAX } from './read-request.ts'
import { RETRY_MS } from './shared-watch.ts'

/** Maximum length of a log line; longer ones are truncated. */
const LINE_BYTES_MAX = 16 * 1024
/** Consecutive stream failures that are not reported to the page, because a change of leader causes one or two. */
const QUIET_FAILURES = 2
/** A stream that lasted this long resets the failure count. */
const STEADY_MS = 10_000

/** Follows logs until the signal aborts. After a break, such as a change of leader, it continues where it was. */
export async function followLogs(
  request: LogsRequest,
  { backend, sender, clock }: { backend: Pick<LiveBackend, 'subscribeLogs'>; sender: LogSender; clock: Clock },
  signal: AbortSignal,
): Promise<void> {
  sender.sendSoon()
  if (request.services.length + request.tasks.length === 0) return
  const startMs = clock.nowMs()
  const positions = new LogPositions()
  const taskIds = new ContextCache(context => decode('LogContext', context).taskId)
  const onLine = (line: EncodedLine): void => {
    if (positions.isNew(line))
      sender.add([Date.parse(line.timestamp) || clock.nowMs(), taskIds.of(line), line.isError ? 1 : 0, textOf(line)])
  }
  for (let failures = 0, isFirst = true; !signal.aborted; isFirst = false) {
    const isResumed = !isFirst && (request.tail === 0 || !positions.isEmpty)
    const beganMs = clock.monotonicMs()
    let cause = 'the stream has ended'
    try {
      for await (const batch of backend.subscribeLogs(subscription(request, isResumed ? startMs : 0), signal)) {
        const warning = readLogBatch(batch, onLine)
        if (warning !== '') sender.reportError(warning)
      }
    } catch (error) {
      cause = messageOf(error)
    }
    failures = clock.monotonicMs() - beganMs > STEADY_MS ? 1 : failures + 1
    if (failures === QUIET_FAILURES + 1) sender.reportError(cause)
    positions.expectRepeats()
    await clock.sleep(RETRY_MS, signal).catch(() => undefined)
  }
}

/** @param sinceMs 0: the first subscription */
function subscription({ services, tasks, tail }: LogsRequest, sinceMs: number): SubscribeLogsRequest {
  return make('SubscribeLogsRequest', {
    selector: { serviceIds: services, taskIds: tasks },
    options: {
      streams: ['stdout', 'stderr'],
      follow: true,
      sinceMs,
      tail: sinceMs === 0 ? tail : TAIL_MAX,
      wholeNewTasks: true,
    },
  })
}

function textOf({ bytes, dataStart, dataEnd }: EncodedLine): string {
  if (dataEnd - dataStart > LINE_BYTES_MAX)
    return `${bytes.toString('utf8', dataStart, wholeCharactersEnd(bytes, dataStart + LINE_BYTES_MAX))}…`
  return bytes.toString('utf8', dataStart, dataEnd).replace(/\r?\n$/, '')
}
