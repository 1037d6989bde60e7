import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import type { LogOptions } from '../../../../src/api/engine/engine-calls.ts'
import type { Clock, Timer } from '../../../../src/base/clock.ts'
import { hasCode, ShoalError } from '../../../../src/base/errors.ts'
import type { Logger } from '../../../../src/base/logger.ts'
import type { Random } from '../../../../src/base/random.ts'
import type { TaskGroup } from '../../../../src/base/async/task-group.ts'
import type { Proxies } from '../../../../src/system/proxy-rules.ts'
import type { Kernel } from '../../../kernel/kernel.ts'
import { writeDurably } from '../../../disk/durable-file.ts'
import { datagramSink } from '../../log/datagram-sink.ts'
import { openFluentd } from '../../log/fluentd-sink.ts'
import { openGelf } from '../../log/gelf-sink.ts'
import { formatJournalEntry, JournalSequence } from '../../log/journal-message.ts'
import type { KeptLogs } from '../../log/kept/kept-logs.ts'
import { formatAttributes } from '../../log/log-attributes.ts'
import type { LogPosition } from '../../log/log-cursor.ts'
import { LogForwarder, type Batching } from '../../log/log-forwarder.ts'
import { loggingFailed, planLog, planLogAtStart, type LogPlan, type RemoteLog } from '../../log/log-plan.ts'
import { openLog, parseTime } from '../../log/log-reader.ts'
import type { RemoteSink } from '../../log/log-sink.ts'
import { LogWatch } from '../../log/log-watch.ts'
import { ORDINARY_PACE, type RetryPace } from '../../log/retry-pace.ts'
import { openSyslog } from '../../log/syslog-sink.ts'
import type { Launched, Launcher, LogTarget } from '../../runtime/launcher.ts'
import type { Container } from '../record/container.ts'
import { isTask, ZERO_TIME, type ContainerRecord } from '../record/container-record.ts'
import type { ContainerTable } from '../record/container-table.ts'
import { logPath, planned, readSecret, taskLogOf, validPlan } from './container-log-config.ts'

const JOURNAL_SOCKET = '/run/systemd/journal/socket'
/** Time for a removed container's last output to reach a slow or restarting log server. */
const FORGET_MS = 60_000
/** A read of the log has 256 KiB, so a request stays below the megabyte that proxies allow by default. */
const OTLP_BATCHING: Batching = { linesMax: 2048, lingerMs: 500 }

export interface ContainerLogsOptions {
  readonly table: ContainerTable
  readonly launcher: Launcher
  readonly kernel: Kernel
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly tasks: TaskGroup
  readonly kept: KeptLogs
  readonly proxies?: Proxies | undefined
}

interface Forwarding {
  readonly abort: AbortController
  readonly done: Promise<void>
}

/** The logs of containers: their files, their readers, and forwarding to remote drivers. */
export class ContainerLogs {
  readonly #options: ContainerLogsOptions
  /** Connections to remote drivers, opened for a start in progress. */
  readonly #opened = new WeakMap<Container, RemoteSink>()
  readonly #forwarding = new Map<string, Forwarding>()
  readonly #sequences = new WeakMap<Container, JournalSequence>()
  readonly #secrets = new WeakMap<Container, string>()

  constructor(options: ContainerLogsOptions) {
    this.#options = options
  }

  /** Path of the log file. json-file logs use Docker's file name, which log collectors look for. */
  path(container: Container): string {
    return logPath(container.record, this.#options.table.directory(container.id))
  }

  /**
   * Prepares logging for a start. Returns the monitor's log file; undefined when the driver keeps none.
   * @throws `invalid-log-option`, `log-send-failed`
   */
  async prepare(container: Container): Promise<LogTarget | undefined> {
    const plan = planLogAtStart(...planned(container.record))
    this.#sequences.delete(container)
    // A failed start may have left a connection.
    await this.#takeOpened(container)?.[Symbol.asyncDispose]()
    const sink = plan.remote === undefined ? undefined : await this.#tryServer(container, plan.remote)
    if (sink !== undefined) this.#opened.set(container, sink)
    return plan.file === undefined
      ? undefined
      : {
          path: this.path(container),
          ...plan.file,
          // The forwarder finds its position by inode, which compression would change.
          compress: plan.file.compress && plan.remote === undefined,
          ...(plan.isJson ? { attributes: attributesJson(plan.attributes) } : {}),
        }
  }

  /** Forwards a running container's output to its remote driver, until the container ends. */
  follow(container: Container, launched: Launched): void {
    this.#forward(container, () => this.#watch(launched))
  }

  /** Forwards the rest of the output of a container that ended while no daemon ran. */
  catchUp(container: Container): void {
    this.#forward(container, async () => undefined)
  }

  /** Takes the folder of a task's container that is being removed, if its log is to be kept. */
  async keep({ id, record, state }: Container): Promise<void> {
    const log = state.startedAt === ZERO_TIME ? undefined : taskLogOf(record, this.#options.table.directory(id))
    if (log !== undefined) await this.#options.kept.take(log)
  }

  /** Gives forwarding of a removed container's last output a deadline. */
  forget(container: Container): void {
    const forwarding = this.#forwarding.get(container.id)
    if (forwarding === undefined) return
    const { clock, logger } = this.#options
    const timer = clock.after(FORGET_MS, () => {
      logger.warn('the last output of a removed container did not reach its log server', { container: container.id })
      forwarding.abort.abort(new Error('the container was removed'))
    })
    forwarding.done.finally(() => timer.cancel()).catch(() => undefined)
  }

  /** @throws `log-not-readable` (invalid-argument), `invalid-log-option` */
  async read(container: Container, options: LogOptions): Promise<Readable> {
    const plan = planLog(...planned(container.record))
    if (!plan.isReadable || plan.file === undefined)
      throw new ShoalError('invalid-argument', 'log-not-readable', 'configured logging driver does not support reading')
    // Invalid times must be refused before the stream begins; afterwards there is no way to report them.
    parseTime(options.since)
    const { launched } = container
    const until = untilSignal(this.#options.clock, options.until)
    const watch = options.follow === true && launched !== undefined ? await this.#watch(launched) : undefined
    const stream = openLog(
      {
        path: this.path(container),
        filesMax: plan.file.filesMax,
        isJson: plan.isJson,
        tty: container.record.config.Tty === true,
        attributes: formatAttributes(plan.attributes),
        changed:
          watch === undefined
            ? undefined
            : signal => watch.changed(until === undefined ? signal : AbortSignal.any([signal, until.signal])),
        ...(watch === undefined
          ? {}
          : {
              onWrite: (listener: () => void) => {
                watch.onWrite(listener)
              },
            }),
      },
      options,
    )
    stream.once('close', () => {
      until?.timer.cancel()
      watch?.close()
    })
    return stream
  }

  #forward(container: Container, watching: () => Promise<LogWatch | undefined>): void {
    const { clock, logger, tasks, table } = this.#options
    const plan = remotePlan(container.record)
    if (plan === undefined) return
    const { remote, filesMax } = plan
    const before = this.#forwarding.get(container.id)
    const abort = new AbortController()
    const sink = this.#takeOpened(container)
    const positionPath = join(table.directory(container.id), 'log-position')
    const forwarder = new LogForwarder(
      {
        container: container.id,
        files: { path: this.path(container), filesMax },
        open: () => this.#open(container, remote),
        pace: paceOf(remote, this.#options.random),
        batching: remote.kind === 'otlp' ? OTLP_BATCHING : undefined,
        clock,
        logger,
        load: () => readPosition(positionPath),
        save: async position => {
          if (table.find(container.id) === container)
            await writeDurably(positionPath, JSON.stringify(position), { sync: false })
        },
      },
      sink,
    )
    if (before === undefined) forwarder.open()
    const done = new Promise<void>(resolve => {
      tasks.run('log forwarding', async stop => {
        try {
          before?.abort.abort(new Error('the container runs again'))
          await before?.done
          await runForwarder(forwarder, await watching(), AbortSignal.any([abort.signal, stop]))
        } finally {
          if (this.#forwarding.get(container.id)?.abort === abort) this.#forwarding.delete(container.id)
          resolve()
        }
      })
    })
    this.#forwarding.set(container.id, { abort, done })
  }

  /** Undefined when the monitor has just exited: the log is complete then. */
  async #watch({ socketPath }: Launched): Promise<LogWatch | undefined> {
    const connection = await this.#options.kernel.processes.connect(socketPath).catch(() => undefined)
    return connection === undefined ? undefined : new LogWatch(connection)
  }

  #takeOpened(container: Container): RemoteSink | undefined {
    const sink = this.#opened.get(container)
    this.#opened.delete(container)
    return sink
  }

  /**
   * Connects to the log server before a container's first start, so that a wrong address fails the start, as in
   * dockerd. Tasks of services and containers that have run before start without the server (D-360).
   */
  async #tryServer(container: Container, remote: RemoteLog): Promise<RemoteSink | undefined> {
    const { record, state } = container
    if (state.startedAt !== ZERO_TIME || (remote.kind === 'fluentd' && remote.fluentd.isAsync)) return undefined
    try {
      return await this.#open(container, remote)
    } catch (error) {
      // The forwarder retries and logs the reason.
      if (hasCode(error, 'log-send-failed') && isTask(record)) return undefined
      throw loggingFailed(error)
    }
  }

  async #open(container: Container, remote: RemoteLog): Promise<RemoteSink> {
    const { kernel, clock, logger } = this.#options
    const pause = (delayMs: number): Promise<void> => clock.sleep(delayMs)
    switch (remote.kind) {
      case 'fluentd':
        return openFluentd(remote.fluentd, clock)
      case 'gelf':
        return openGelf(remote.gelf, hostname())
      case 'otlp': {
        const secret = this.#secretOf(container, remote.otlp.headersSecret)
        const { openOtlp } = await import('../../log/otlp-sink.ts')
        return openOtlp(remote.otlp, {
          container: container.id,
          hostname: hostname(),
          secret,
          clock,
          logger,
          proxies: this.#options.proxies,
        })
      }
      case 'syslog':
        return openSyslog(remote.syslog, { kernel, pause, sender: { hostname: hostname(), pid: process.pid } })
      case 'journald': {
        const sequence = this.#sequenceOf(container)
        return datagramSink(
          kernel,
          [JOURNAL_SOCKET],
          message => formatJournalEntry({ ...remote.fields, ...sequence.next() }, message),
          pause,
          'journald is not enabled on this host',
        )
      }
    }
  }

  /** Read once, since a task's secrets are removed before its last lines may have been sent. */
  #secretOf(container: Container, target: string): string {
    const text = target === '' ? '' : (this.#secrets.get(container) ?? readSecret(container.record, target))
    this.#secrets.set(container, text)
    return text
  }

  /** Goes on when the connection to the journal is replaced. */
  #sequenceOf(container: Container): JournalSequence {
    const known = this.#sequences.get(container)
    const sequence = known ?? new JournalSequence(`${container.id} ${this.#options.clock.nowMs()}`)
    this.#sequences.set(container, sequence)
    return sequence
  }
}

/** Aborts at the time given by `until`. */
function untilSignal(
  clock: Clock,
  until: string | undefined,
): { readonly signal: AbortSignal; readonly timer: Timer } | undefined {
  const untilNs = parseTime(until)
  if (untilNs === undefined) return undefined
  const abort = new AbortController()
  const delayMs = Math.max(0, Number(untilNs / 1_000_000n) - clock.nowMs())
  return { signal: abort.signal, timer: clock.after(delayMs, () => abort.abort(new Error('until'))) }
}

async function runForwarder(forwarder: LogForwarder, watch: LogWatch | undefined, signal: AbortSignal): Promise<void> {
  try {
    await forwarder.run(
      async wait => (watch === undefined ? false : watch.changed(wait)),
      listener => {
        watch?.onWrite(listener)
      },
      signal,
    )
  } finally {
    watch?.close()
  }
}

function paceOf(remote: RemoteLog, random: Random): RetryPace {
  if (remote.kind === 'otlp') return { ...ORDINARY_PACE, jitter: random }
  if (remote.kind === 'fluentd') return remote.fluentd.pace
  return remote.kind === 'gelf' ? remote.gelf.pace : ORDINARY_PACE
}

/**
 * The position saved by the last forwarder. Undefined when nothing was sent yet or the file is unreadable: forwarding
 * begins at the start of the log.
 */
function readPosition(path: string): LogPosition | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as LogPosition
  } catch {
    return undefined
  }
}

function attributesJson(attributes: LogPlan['attributes']): string {
  return Object.keys(attributes).length === 0 ? '' : JSON.stringify(attributes)
}

function remotePlan(record: ContainerRecord): { readonly remote: RemoteLog; readonly filesMax: number } | undefined {
  const plan = validPlan(record)
  return plan?.remote === undefined || plan.file === undefined
    ? undefined
    : { remote: plan.remote, filesMax: plan.file.filesMax }
}
