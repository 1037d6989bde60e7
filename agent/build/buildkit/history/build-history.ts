import { mkdir, readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type {
  BuildHistoryEvent,
  BuildHistoryRequest,
  BuildRecord,
  BuildStatus,
} from '../../../../src/api/generated/buildkit/control.ts'
import { decode, encode, make } from '../../../../src/api/codec/codec.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { Mutex } from '../../../../src/base/async/mutex.ts'
import { sha256Hex } from '../../../../src/system/sha256.ts'
import { removeUnfinished, writeDurably } from '../../../disk/durable-file.ts'
import type { ProgressQueue } from '../control/progress-queue.ts'

/** Builds that are kept, as dockerd does; older ones are forgotten. */
const BUILDS_MAX = 50
/** A reader that stalls misses older events. */
const UNREAD_EVENTS_MAX = 1000
const STARTED = 0
const COMPLETE = 1
const DELETED = 2

/** The most recent builds. Each has two files: its record, and the log that `docker buildx history logs` shows. */
export class BuildHistory {
  readonly #root: string
  readonly #running = new Map<string, () => BuildRecord>()
  /** Oldest first. */
  readonly #ended = new Map<string, BuildRecord>()
  readonly #changing = new Mutex()
  #opening: Promise<void> | undefined
  readonly #listeners = new Set<(event: BuildHistoryEvent) => void>()

  constructor(root: string) {
    this.#root = root
  }

  /** @param describe returns the build's current record */
  begin(ref: string, describe: () => BuildRecord): void {
    this.#running.set(ref, describe)
    this.#emit(STARTED, describe())
  }

  async end(record: BuildRecord, progress: ProgressQueue): Promise<void> {
    await this.#open()
    await this.#changing.run(async () => {
      const messages: BuildStatus[] = []
      while (!progress.isEmpty) messages.push(progress.take())
      const path = this.#pathOf(record.ref)
      const status = make('BuildStatus', {
        vertexes: messages.flatMap(({ vertexes }) => vertexes),
        statuses: messages.flatMap(({ statuses }) => statuses),
        logs: messages.flatMap(({ logs }) => logs),
        warnings: messages.flatMap(({ warnings }) => warnings),
      })
      await writeDurably(`${path}.log`, encode('BuildStatus', status), { sync: false })
      await writeDurably(`${path}.record`, encode('BuildRecord', record), { sync: false })
      this.#ended.delete(record.ref)
      this.#ended.set(record.ref, record)
      for (const ref of [...this.#ended.keys()].slice(0, -BUILDS_MAX)) await this.#delete(ref)
    })
    this.#running.delete(record.ref)
    this.#emit(COMPLETE, record)
  }

  /** The saved progress of a finished build; undefined if it is not in the history. */
  async statusOf(ref: string): Promise<BuildStatus | undefined> {
    await this.#open()
    if (this.#running.has(ref) || !this.#ended.has(ref)) return undefined
    return decode('BuildStatus', await readFile(`${this.#pathOf(ref)}.log`))
  }

  /** @throws `no-such-build` (not-found) */
  async remove(ref: string): Promise<void> {
    await this.#open()
    const record = this.#ended.get(ref)
    if (record === undefined)
      throw new ShoalError('not-found', 'no-such-build', `no record of a finished build ${ref}; see buildx history ls`)
    await this.#changing.run(() => this.#delete(ref))
    this.#emit(DELETED, record)
  }

  /** Streams the running builds, then the finished ones, newest first, and then live events. */
  async *listen(
    request: BuildHistoryRequest,
    matches: (record: BuildRecord) => boolean,
    signal: AbortSignal,
  ): AsyncIterable<BuildHistoryEvent> {
    const { activeOnly, ref, earlyExit, limit } = request
    await this.#open()
    const isWanted = ({ record }: BuildHistoryEvent): boolean =>
      record !== undefined && (ref === '' || record.ref === ref) && matches(record)
    const waiting: BuildHistoryEvent[] = []
    let wake = (): void => undefined
    const listener = (event: BuildHistoryEvent): void => {
      if (isWanted(event) && !(activeOnly && event.type !== STARTED)) waiting.push(event)
      if (waiting.length > UNREAD_EVENTS_MAX) waiting.shift()
      wake()
    }
    const ended = activeOnly ? [] : [...this.#ended.values()].reverse()
    const known = [
      ...[...this.#running.values()].reverse().map(describe => ({ type: STARTED, record: describe() })),
      ...ended.map(record => ({ type: COMPLETE, record })),
    ].filter(isWanted)
    if (!earlyExit) this.#listeners.add(listener)
    const stop = (): void => wake()
    signal.addEventListener('abort', stop, { once: true })
    try {
      yield* limit > 0 ? known.slice(0, limit) : known
      while (!earlyExit && !signal.aborted) {
        const event = waiting.shift()
        if (event === undefined) await new Promise<void>(resolve => (wake = resolve))
        else yield event
      }
    } finally {
      signal.removeEventListener('abort', stop)
      this.#listeners.delete(listener)
    }
  }

  #emit(type: number, record: BuildRecord): void {
    for (const listener of this.#listeners) listener({ type, record })
  }

  #open(): Promise<void> {
    this.#opening ??= this.#load()
    return this.#opening
  }

  async #load(): Promise<void> {
    await mkdir(this.#root, { recursive: true, mode: 0o700 })
    await removeUnfinished(this.#root)
    const names = await readdir(this.#root)
    const records: BuildRecord[] = []
    for (const name of names.filter(each => each.endsWith('.record'))) {
      const record = await readRecord(join(this.#root, name))
      // A power failure may have left an empty file.
      if (record !== undefined && names.includes(name.replace('.record', '.log'))) records.push(record)
    }
    const startOf = ({ createdAt }: BuildRecord): number => createdAt?.seconds ?? 0
    for (const record of records.sort((a, b) => startOf(a) - startOf(b))) this.#ended.set(record.ref, record)
    const known = new Set(records.map(({ ref }) => this.#pathOf(ref)))
    for (const name of names)
      if (!known.has(join(this.#root, name.replace(/\.\w+$/, '')))) await rm(join(this.#root, name), { force: true })
  }

  async #delete(ref: string): Promise<void> {
    this.#ended.delete(ref)
    for (const part of ['record', 'log']) await rm(`${this.#pathOf(ref)}.${part}`, { force: true })
  }

  /** Clients choose the refs, so they are hashed to get safe file names. */
  #pathOf(ref: string): string {
    return join(this.#root, sha256Hex(ref).slice(0, 32))
  }
}

async function readRecord(path: string): Promise<BuildRecord | undefined> {
  try {
    const record = decode('BuildRecord', await readFile(path))
    return record.ref === '' ? undefined : record
  } catch {
    return undefined
  }
}
