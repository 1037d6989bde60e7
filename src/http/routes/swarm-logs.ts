import { Readable } from 'node:stream'
import type { LogOptions } from '../../api/engine/engine-calls.ts'
import type { LogSelector, LogStream, SubscribeLogsRequest } from '../../api/generated/logs.ts'
import type { Service, Task } from '../../api/generated/objects.ts'
import { make } from '../../api/codec/codec.ts'
import type { EncodedLine } from '../../api/codec/log-batch.ts'
import type { Clock } from '../../base/clock.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import { apiTimeMs } from '../convert/api-time.ts'
import { LogLineWriter, logWarning, type LogLineOptions } from '../convert/log-lines.ts'
import { LogPositions } from '../convert/log-positions.ts'
import { lookup } from '../convert/rpc-error.ts'
import type { ApiRequest } from '../server/api-request.ts'
import type { Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import { outputType } from '../server/stream-type.ts'
import { logOptions } from './container-streams.ts'
import type { ControlBackend } from './control-backend.ts'
import type { LoggedTasks, LogReader } from './logged-tasks.ts'

const RESUME_DELAY_MS = 500
/** Attempts to resume a followed log. An election takes a few seconds. */
const RESUMES_MAX = 20
/** A subscription that lasted this long has worked, so the attempts count from zero again. */
const STEADY_MS = 60_000

export type SwarmLogsBackend = Pick<ControlBackend, 'get' | 'subscribeLogs'>

/** Logs of services and tasks, which a manager collects from the nodes. */
export function swarmLogRoutes(backend: SwarmLogsBackend, logged: LoggedTasks, clock: Clock): readonly Route[] {
  return [
    route('GET', '/services/{id}/logs', async request => {
      const options = swarmLogOptions(request)
      const service = await lookup(backend.get('service', request.params.id ?? '', request.signal))
      return answer(backend, request, {
        logged,
        clock,
        options,
        selector: { serviceIds: [service.id] },
        tty: hasTty(service.spec),
      })
    }),
    route('GET', '/tasks/{id}/logs', async request => {
      const options = swarmLogOptions(request)
      const task = await lookup(backend.get('task', request.params.id ?? '', request.signal))
      return answer(backend, request, {
        logged,
        clock,
        options,
        selector: { taskIds: [task.id] },
        tty: hasTty({ task: task.spec }),
      })
    }),
  ]
}

/** Container logs accept any number for "all"; service logs refuse negative ones, as in Docker. */
function swarmLogOptions(request: ApiRequest): LogOptions {
  const tail = request.query.text('tail')
  if (tail !== '' && tail !== 'all' && !/^\+?\d{1,15}$/.test(tail))
    throw new ShoalError(
      'invalid-argument',
      'bad-parameter',
      /^-\d{1,15}$/.test(tail)
        ? 'negative tail values not supported'
        : 'tail value must be a positive integer or "all"',
    )
  return logOptions(request)
}

interface LogCall {
  readonly logged: LoggedTasks
  readonly clock: Clock
  readonly options: LogOptions
  readonly selector: Partial<LogSelector>
  readonly tty: boolean
}

function answer(
  backend: SwarmLogsBackend,
  request: ApiRequest,
  { logged, clock, options, selector, tty }: LogCall,
): Reply {
  const streams: LogStream[] = [
    ...(options.stdout ? (['stdout'] as const) : []),
    ...(options.stderr ? (['stderr'] as const) : []),
  ]
  const sinceMs = options.since === undefined ? 0 : apiTimeMs(options.since, 'since')
  const messages = subscribe(
    { backend, clock },
    make('SubscribeLogsRequest', {
      selector,
      options: {
        streams,
        follow: options.follow ?? false,
        sinceMs,
        ...(options.tail === undefined ? {} : { tail: options.tail }),
      },
    }),
    request.signal,
  )
  const line: LogLineOptions = {
    stdout: options.stdout,
    stderr: options.stderr,
    timestamps: options.timestamps ?? false,
    details: options.details ?? false,
    omitsAttributes: request.query.text('details') === 'context',
    tty,
  }
  return {
    kind: 'stream',
    contentType: outputType(tty, request.version),
    stream: Readable.from(linesOf(messages, line, logged.reader(request.stopping), request.signal), {
      objectMode: false,
    }),
  }
}

interface LogBatch {
  readonly batch: Uint8Array
  readonly isWanted?: (line: EncodedLine) => boolean
}

/** A followed log continues with the next leader. Of the lines that the nodes send again, it skips the known ones. */
async function* subscribe(
  { backend, clock }: { readonly backend: SwarmLogsBackend; readonly clock: Clock },
  first: SubscribeLogsRequest,
  signal: AbortSignal,
): AsyncIterable<LogBatch> {
  const { selector, options } = first
  const sinceMs = Math.max(options?.sinceMs ?? 0, options?.tail === undefined ? 0 : clock.nowMs())
  const resumed = make('SubscribeLogsRequest', { selector, options: { ...options, sinceMs, tail: undefined } })
  const positions = new LogPositions()
  for (let request = first, resumes = 0; ; request = resumed) {
    const isWanted = (line: EncodedLine): boolean => positions.isNew(line) || request === first
    const beganMs = clock.monotonicMs()
    try {
      for await (const batch of backend.subscribeLogs(request, signal))
        yield { batch, ...(options?.follow && { isWanted }) }
      return
    } catch (error) {
      resumes = clock.monotonicMs() - beganMs > STEADY_MS ? 1 : resumes + 1
      const isElection = hasCode(error, 'rpc-unavailable') || hasCode(error, 'not-leader')
      if (options?.follow !== true || !isElection || resumes > RESUMES_MAX) throw error
    }
    positions.expectRepeats()
    await clock.sleep(RESUME_DELAY_MS, signal)
  }
}

async function* linesOf(
  messages: AsyncIterable<LogBatch>,
  options: LogLineOptions,
  reader: LogReader,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  using tasks = reader
  try {
    const writer = new LogLineWriter(options, context => tasks.note(context))
    for await (const { batch, isWanted } of messages) {
      const { lines, warning } = writer.write(batch, isWanted)
      if (lines.length > 0) yield lines
      if (warning !== '') yield logWarning(warning, options.tty)
    }
  } catch (error) {
    // The status is already sent, so the error goes into the stream.
    if (!signal.aborted) yield logWarning(messageOf(error), options.tty)
  }
}

function hasTty(
  spec: Pick<NonNullable<Service['spec']>, 'task'> | { readonly task: Task['spec'] } | undefined,
): boolean {
  return spec?.task?.container?.tty === true
}
