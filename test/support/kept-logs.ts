import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { KEPT_LOG_DEFAULTS, type KeptLogSettings } from '../../agent/engine/log/kept/kept-limits.ts'
import { KeptLogs } from '../../agent/engine/log/kept/kept-logs.ts'
import { lineTime } from '../../agent/engine/log/kept/line-time.ts'
import { movedTo, type TaskLog } from '../../agent/engine/log/kept/task-log.ts'
import type { Hit } from '../../src/features/kept-logs/node/search/block-scanner.ts'
import { searchLogs, type LogSearch, type SearchDeps } from '../../src/features/kept-logs/node/search/search-logs.ts'
import { createLinuxKernel } from '../../agent/kernel/linux/linux-kernel.ts'
import type { Compressor } from '../../src/base/compressor.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { loadZstd } from '../../src/platform/files/zstd.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'

export const START_SECOND = 1_800_000_000

/** Output of a container: milliseconds after START_SECOND, the text, and whether it went to standard error. */
export type Piece = readonly [atMs: number, text: string | Buffer, isError?: boolean]

export function timeAt(atMs: number): string {
  return lineTime({ second: START_SECOND + Math.floor(atMs / 1000), ns: Math.round((atMs % 1000) * 1e6) })
}

/** Kept logs in a folder, with real files, libzstd and grep, but without containers. */
export class KeptLogsFixture {
  readonly clock = new FakeClock(START_SECOND * 1000 + 10)
  readonly logger = new MemoryLogger()
  readonly problems: string[] = []
  readonly present = new Set<TaskLog & { readonly isRunning: boolean }>()
  readonly root: string
  settings: KeptLogSettings = KEPT_LOG_DEFAULTS
  compressor: Compressor = loadZstd()
  kept!: KeptLogs
  readonly #folder: string
  readonly #processes = createLinuxKernel().processes
  #tasks = new TaskGroup(this.logger)
  #count = 0

  constructor(folder: string) {
    this.#folder = folder
    this.root = join(folder, 'kept-logs')
  }

  /** Starts, or stops and starts again. */
  async start(): Promise<this> {
    await this.stop()
    this.#tasks = new TaskGroup(this.logger)
    this.kept = await KeptLogs.open({
      root: this.root,
      settings: () => this.settings,
      compressor: async () => this.compressor,
      present: () => [...this.present],
      logIn: async folder => movedTo(JSON.parse(readFileSync(join(folder, 'record'), 'utf8')) as TaskLog, folder),
      clock: this.clock,
      logger: this.logger,
      tasks: this.#tasks,
    })
    return this
  }

  async stop(): Promise<void> {
    await this.#tasks[Symbol.asyncDispose]()
  }

  /** A task with this output. A service named `STACK_NAME` is of that stack. */
  run(service: string, pieces: readonly Piece[], { isJson = true, tty = false, isRunning = true } = {}) {
    const id = `task${++this.#count}`
    const folder = join(this.#folder, id)
    const task = { id, service, serviceId: `id-${service}`, slot: '1', stack: /^(.*)_/.exec(service)?.[1] ?? '' }
    const log = { container: id, task, tty, isRunning, files: { path: join(folder, 'log'), filesMax: 3, isJson } }
    mkdirSync(folder)
    writeFileSync(join(folder, 'record'), JSON.stringify(log))
    writeFileSync(log.files.path, logFile(pieces, isJson))
    this.present.add(log)
    return log
  }

  async remove(log: TaskLog & { readonly isRunning: boolean }): Promise<void> {
    await this.kept.take(log)
    this.present.delete(log)
  }

  /** A task that has run and was removed, and whose log is compressed. */
  async keep(...args: Parameters<KeptLogsFixture['run']>): Promise<void> {
    await this.remove(this.run(...args))
    await this.kept.settled()
  }

  search(search: Partial<LogSearch>, more: Partial<SearchDeps> = {}): AsyncIterable<readonly Hit[]> {
    const { kept, clock } = this
    const onProblem = (problem: string): void => void this.problems.push(problem)
    return searchLogs(
      { services: [], stack: '', task: '', pattern: '', ignoreCase: false, ...search },
      { kept, clock, processes: this.#processes, folder: this.#folder, onProblem, ...more },
      new AbortController().signal,
    )
  }

  async hits(search: Partial<LogSearch>, more?: Partial<SearchDeps>): Promise<readonly Hit[]> {
    const all: (readonly Hit[])[] = []
    for await (const hits of this.search(search, more)) all.push(hits)
    return all.flat()
  }

  async texts(service: string, search: Partial<LogSearch> = {}): Promise<readonly string[]> {
    return (await this.hits({ services: [service], ...search })).map(({ text }) => text)
  }
}

/** As the monitor writes it. JSON lines have an attribute with the value `hidden`. */
export function logFile(pieces: readonly Piece[], isJson: boolean): Buffer {
  return Buffer.concat(pieces.map(isJson ? jsonLine : record))
}

function jsonLine([atMs, text, isError]: Piece): Buffer {
  const stream = isError === true ? 'stderr' : 'stdout'
  const json = JSON.stringify({ log: text.toString(), stream, attrs: { KEY: 'hidden' }, time: timeAt(atMs) })
  const escape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
  return Buffer.from(`${json.replace(/[<>&\u2028\ufffd]/g, escape)}\n`)
}

function record([atMs, text, isError]: Piece): Buffer {
  const head = Buffer.alloc(16)
  head.writeBigUInt64LE(BigInt(START_SECOND) * 1_000_000_000n + BigInt(Math.round(atMs * 1e6)))
  head[8] = isError === true ? 2 : 1
  head.writeUInt32BE(Buffer.byteLength(text), 12)
  return Buffer.concat([head, Buffer.from(text)])
}
