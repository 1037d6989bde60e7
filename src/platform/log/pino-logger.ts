import { writeSync } from 'node:fs'
import { pino, type Logger as Pino } from 'pino'
import { ShoalError } from '../../base/errors.ts'
import type { LogFields, Logger } from '../../base/logger.ts'
import { RepeatFilter } from './repeat-filter.ts'

/** The minimum level. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'fatal'

const SEVERITY: Readonly<Record<LogLevel, number>> = { debug: 20, info: 30, warn: 40, error: 50, fatal: 60 }

/** Pause while the reader of a pipe is behind. */
const PIPE_WAIT_MS = 10

/**
 * Shared by a logger and its children from with(), so that a change of the level applies to all. pino's children have
 * levels of their own.
 */
interface Shared {
  level: LogLevel
  readonly repeats?: RepeatFilter
}

/** Logs JSON lines to standard error. Warnings and errors that repeat are counted, except at the level debug. */
export class PinoLogger implements Logger {
  readonly #pino: Pino
  readonly #shared: Shared

  constructor(pinoLogger: Pino, shared: Shared = { level: 'debug' }) {
    this.#pino = pinoLogger
    this.#shared = shared
  }

  static create(level: LogLevel): PinoLogger {
    return new PinoLogger(
      pino(
        { level: 'debug', base: null, serializers: { err: describeError }, timestamp: pino.stdTimeFunctions.isoTime },
        { write: writeLine },
      ),
      { level, repeats: new RepeatFilter(() => performance.now()) },
    )
  }

  /** Changes the minimum level of this logger and all related ones. */
  setLevel(level: LogLevel): void {
    this.#shared.level = level
  }

  debug(message: string, fields: LogFields = {}): void {
    this.#write('debug', message, fields)
  }
  info(message: string, fields: LogFields = {}): void {
    this.#write('info', message, fields)
  }
  warn(message: string, fields: LogFields = {}): void {
    this.#write('warn', message, fields)
  }
  error(message: string, fields: LogFields = {}): void {
    this.#write('error', message, fields)
  }
  with(fields: LogFields): Logger {
    return new PinoLogger(this.#pino.child(fields), this.#shared)
  }

  #write(level: Exclude<LogLevel, 'fatal'>, message: string, fields: LogFields): void {
    const { level: lowest, repeats } = this.#shared
    if (SEVERITY[level] < SEVERITY[lowest]) return
    const isCounted = repeats !== undefined && lowest !== 'debug' && SEVERITY[level] >= SEVERITY.warn
    const repeated = isCounted ? repeats.admit(message, { ...this.#pino.bindings(), ...fields }) : 0
    if (repeated !== undefined) this.#pino[level](repeated === 0 ? fields : { ...fields, repeated }, message)
  }
}

/** Drops a line that cannot be written: a full disk or a closed pipe must not end the process. */
function writeLine(line: string): void {
  for (let rest = Buffer.from(line); rest.length > 0;) {
    try {
      rest = rest.subarray(writeSync(2, rest))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') return
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PIPE_WAIT_MS)
    }
  }
}

/** Omits the stack of expected errors, whose messages are sufficient. */
function describeError(error: unknown): unknown {
  if (error instanceof ShoalError && error.kind !== 'internal') return { code: error.code, message: error.message }
  return error instanceof Error ? pino.stdSerializers.err(error) : error
}
