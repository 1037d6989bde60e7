import type {
  BuildStatus,
  BuildTime,
  BuildVertex,
  BuildWarning,
} from '../../../../src/api/generated/buildkit/control.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { sha256Digest } from '../../../../src/system/sha256.ts'
import { ProgressQueue } from './progress-queue.ts'

const STDOUT = 1
/** A step's output after this many bytes is left out, as BuildKit does. */
const STEP_LOG_BYTES_MAX = 2 * 1024 * 1024
/** Limit of unread output. Further output is dropped, so a client that stops reading does not block the build. */
const UNREAD_BYTES_MAX = 16 * 1024 * 1024
/** Limit of the output that the build history keeps for a build. */
const KEPT_BYTES_MAX = 2 * 1024 * 1024
/** Changes are collected this long, so that a step with much output does not cost a message for each line. */
const BATCH_MS = 50

/** A step as clients show it: "[2/5] RUN make". */
export interface ProgressStep {
  log(text: string): void
  /** Reports a finished part of the step, such as "naming to docker.io/library/site:latest". */
  reportDone(part: string): void
  cached(): void
  warn(warnings: readonly Omit<BuildWarning, 'vertex'>[]): void
  /** @param error what failed; none for success */
  end(error?: string): void
}

/** A build's progress stream, for its client and any other readers. */
export class BuildProgress {
  readonly #clock: Clock
  readonly #ref: string
  /** The progress since the start of the build, for the history and for later readers. */
  readonly record = new ProgressQueue(KEPT_BYTES_MAX)
  /** The queue reserved for the build's own client, which may start reading late. */
  #unclaimed: ProgressQueue | undefined = new ProgressQueue(UNREAD_BYTES_MAX)
  readonly #queues = new Set([this.record, this.#unclaimed as ProgressQueue])
  #steps = 0
  #isOver = false
  #wake: (() => void)[] = []

  constructor(ref: string, clock: Clock) {
    this.#ref = ref
    this.#clock = clock
  }

  begin(name: string): ProgressStep {
    const digest = sha256Digest(`${this.#ref} ${++this.#steps}`)
    let vertex: BuildVertex = make('BuildVertex', { digest, name, started: timeOf(this.#clock) })
    const update = (change: Partial<BuildVertex>): void => {
      vertex = { ...vertex, ...change }
      this.#changed(queue => queue.vertex(vertex))
    }
    update({})
    let logBytes = 0
    return {
      log: text => {
        if (logBytes >= STEP_LOG_BYTES_MAX) return
        const data = Buffer.from(text)
        logBytes += data.length
        if (logBytes < STEP_LOG_BYTES_MAX) this.#log(digest, data)
        else this.#log(digest, Buffer.from('\n[output clipped, log limit 2MiB reached]\n'))
      },
      reportDone: part => {
        const at = timeOf(this.#clock)
        const done = make('VertexProgress', { id: part, vertex: digest, timestamp: at, started: at, completed: at })
        this.#changed(queue => queue.addStatus(done))
      },
      cached: () => update({ cached: true }),
      warn: warnings => {
        const all = warnings.map(warning => ({ ...warning, vertex: digest }))
        this.#changed(queue => queue.warn(all))
      },
      end: error => {
        if (vertex.completed === undefined)
          update({ completed: timeOf(this.#clock), ...(error === undefined ? {} : { error }) })
      },
    }
  }

  end(): void {
    this.#isOver = true
    this.#changed()
  }

  /** Streams the progress. The first reader gets all output; later ones start from what the history has kept. */
  async *read(signal: AbortSignal): AsyncIterable<BuildStatus> {
    const queue = this.#unclaimed ?? new ProgressQueue(UNREAD_BYTES_MAX)
    if (this.#unclaimed === undefined) queue.copyFrom(this.record)
    this.#unclaimed = undefined
    this.#queues.add(queue)
    const wake = (): void => this.#changed()
    signal.addEventListener('abort', wake, { once: true })
    try {
      while (!signal.aborted) {
        if (!queue.isEmpty) yield queue.take()
        else if (this.#isOver) return
        else await this.#nextChanges()
      }
    } finally {
      this.#queues.delete(queue)
      signal.removeEventListener('abort', wake)
    }
  }

  async #nextChanges(): Promise<void> {
    await new Promise<void>(resolve => this.#wake.push(resolve))
    if (!this.#isOver) await this.#clock.sleep(BATCH_MS)
  }

  #log(vertex: string, data: Uint8Array): void {
    const timestamp = timeOf(this.#clock)
    this.#changed(queue => queue.log({ vertex, timestamp, stream: STDOUT, data }))
  }

  #changed(change: (queue: ProgressQueue) => void = () => undefined): void {
    for (const queue of this.#queues) change(queue)
    for (const wake of this.#wake.splice(0)) wake()
  }
}

export function timeOf(clock: Clock): BuildTime {
  const ms = clock.nowMs()
  return { seconds: Math.floor(ms / 1000), nanos: (ms % 1000) * 1_000_000 }
}
