import type {
  BuildStatus,
  BuildVertex,
  BuildWarning,
  VertexLog,
  VertexProgress,
} from '../../../../src/api/generated/buildkit/control.ts'
import { make } from '../../../../src/api/codec/codec.ts'

/** Approximate limit of log output in one status message, well below the 16 MiB that clients accept. */
const MESSAGE_LOG_BYTES = 1024 * 1024
const CLIPPED = Buffer.from('\n[output clipped, log limit reached]\n')

/** Progress updates that one reader has not read yet. Memory stays bounded even if the reader stalls. */
export class ProgressQueue {
  readonly #logBytesMax: number
  /** Steps that have changed since the last read, by digest. */
  readonly #vertexes = new Map<string, BuildVertex>()
  #statuses: VertexProgress[] = []
  #logs: VertexLog[] = []
  #warnings: BuildWarning[] = []
  #logBytes = 0
  /** Steps whose output did not fit. */
  readonly #clipped = new Set<string>()

  /** @param logBytesMax more output than this is left out, and a note says so */
  constructor(logBytesMax: number) {
    this.#logBytesMax = logBytesMax
  }

  get isEmpty(): boolean {
    return this.#vertexes.size + this.#statuses.length + this.#logs.length + this.#warnings.length === 0
  }

  vertex(vertex: BuildVertex): void {
    this.#vertexes.set(vertex.digest, vertex)
  }

  addStatus(addStatus: VertexProgress): void {
    this.#statuses.push(addStatus)
  }

  warn(warnings: readonly BuildWarning[]): void {
    this.#warnings.push(...warnings)
  }

  log(log: VertexLog): void {
    if (this.#clipped.has(log.vertex)) return
    const isFull = this.#logBytes + log.data.length > this.#logBytesMax
    if (isFull) this.#clipped.add(log.vertex)
    const data = isFull ? CLIPPED : log.data
    this.#logBytes += data.length
    this.#logs.push({ ...log, data })
  }

  /** Appends another queue's contents without consuming them. */
  copyFrom(other: ProgressQueue): void {
    for (const vertex of other.#vertexes.values()) this.vertex(vertex)
    this.#statuses.push(...other.#statuses)
    this.#warnings.push(...other.#warnings)
    for (const log of other.#logs) this.log(log)
  }

  /** The next changes, as one message. */
  take(): BuildStatus {
    const logs: VertexLog[] = []
    for (let bytes = 0; bytes < MESSAGE_LOG_BYTES;) {
      const log = this.#logs.shift()
      if (log === undefined) break
      logs.push(log)
      bytes += log.data.length
    }
    for (const { data } of logs) this.#logBytes -= data.length
    const status = make('BuildStatus', {
      vertexes: [...this.#vertexes.values()],
      statuses: this.#statuses,
      logs,
      warnings: this.#warnings,
    })
    this.#vertexes.clear()
    this.#warnings = []
    this.#statuses = []
    return status
  }

  counts(): { readonly totalSteps: number; readonly completedSteps: number; readonly cachedSteps: number } {
    const steps = [...this.#vertexes.values()]
    return {
      totalSteps: steps.length,
      completedSteps: steps.filter(({ completed }) => completed !== undefined).length,
      cachedSteps: steps.filter(({ cached }) => cached).length,
    }
  }

  get warnings(): number {
    return this.#warnings.length
  }
}
