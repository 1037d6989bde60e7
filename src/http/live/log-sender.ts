import { CHANGE_BATCH_MS, type LiveMessage, type LogLine } from '../../api/dashboard/live.ts'
import type { Clock, Timer } from '../../base/clock.ts'
import type { MessageSocket } from '../server/message-socket.ts'

/** Maximum characters queued for one page. Beyond that, the older half of the lines is dropped and counted. */
export const LOG_BACKLOG_MAX = 2 * 1024 * 1024
/** Characters of a line beside its text: time, task id, punctuation. */
const LINE_OVERHEAD = 50

/** Batches log lines for one dashboard page, sorts them by time, and sends one message at a time. */
export class LogSender implements Disposable {
  readonly #id: number
  readonly #socket: Pick<MessageSocket, 'send'>
  readonly #clock: Clock
  #lines: LogLine[] = []
  #backlog = 0
  #dropped = 0
  #error: string | undefined
  #timer: Timer | undefined
  #isSending = false
  #isClosed = false

  constructor(id: number, socket: Pick<MessageSocket, 'send'>, clock: Clock) {
    this.#id = id
    this.#socket = socket
    this.#clock = clock
  }

  add(line: LogLine): void {
    this.#lines.push(line)
    this.#backlog += sizeOf(line)
    if (!this.#isSending && this.#backlog > LOG_BACKLOG_MAX / 2) return void this.#send()
    while (this.#backlog > LOG_BACKLOG_MAX) {
      const dropped = this.#lines.splice(0, Math.ceil(this.#lines.length / 2))
      this.#dropped += dropped.length
      for (const each of dropped) this.#backlog -= sizeOf(each)
    }
    this.sendSoon()
  }

  reportError(error: string): void {
    this.#error = error
    this.sendSoon()
  }

  /** Schedules a message after CHANGE_BATCH_MS, even if there are no lines. Does nothing while one is being sent. */
  sendSoon(): void {
    if (!this.#isSending && !this.#isClosed) this.#timer ??= this.#clock.after(CHANGE_BATCH_MS, () => void this.#send())
  }

  [Symbol.dispose](): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  async #send(): Promise<void> {
    this.#timer?.cancel()
    this.#timer = undefined
    if (this.#isClosed) return
    const message: LiveMessage = {
      logs: {
        id: this.#id,
        lines: this.#lines.sort((a, b) => a[0] - b[0]),
        ...(this.#dropped > 0 && { dropped: this.#dropped }),
        ...(this.#error !== undefined && { error: this.#error }),
      },
    }
    this.#lines = []
    this.#backlog = 0
    this.#dropped = 0
    this.#error = undefined
    this.#isSending = true
    await this.#socket.send(JSON.stringify(message))
    this.#isSending = false
    if (this.#hasNews()) this.sendSoon()
  }

  #hasNews(): boolean {
    return this.#lines.length > 0 || this.#error !== undefined
  }
}

function sizeOf(line: LogLine): number {
  return line[3].length + LINE_OVERHEAD
}
