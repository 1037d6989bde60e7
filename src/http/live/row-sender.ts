import type { MessageSocket } from '../server/message-socket.ts'
import type { Watcher } from './shared-watch.ts'

/** Maximum characters queued for one page. Beyond that, the changes are dropped and the page gets all rows again. */
export const BACKLOG_MAX = 1024 * 1024

/** Sends the rows of nodes, services and tasks to one open dashboard page, one message at a time. */
export class RowSender implements Watcher {
  readonly #socket: Pick<MessageSocket, 'send'>
  readonly #allRowsMessage: () => string
  #queue: string[] = []
  #backlog = 0
  #needsAllRows = false
  #isSending = false

  constructor(socket: Pick<MessageSocket, 'send'>, allRowsMessage: () => string) {
    this.#socket = socket
    this.#allRowsMessage = allRowsMessage
  }

  reset(): void {
    this.clear()
    this.#needsAllRows = true
    void this.#drain()
  }

  change(message: string): void {
    if (this.#needsAllRows) return
    if (this.#isSending && this.#backlog + message.length > BACKLOG_MAX) return this.reset()
    this.#queue.push(message)
    this.#backlog += message.length
    void this.#drain()
  }

  /** Drops what is not sent yet. */
  clear(): void {
    this.#queue = []
    this.#backlog = 0
    this.#needsAllRows = false
  }

  async #drain(): Promise<void> {
    if (this.#isSending) return
    this.#isSending = true
    for (let message = this.#next(); message !== undefined; message = this.#next()) await this.#socket.send(message)
    this.#isSending = false
  }

  #next(): string | undefined {
    if (this.#needsAllRows) {
      this.#needsAllRows = false
      return this.#allRowsMessage()
    }
    const message = this.#queue.shift()
    this.#backlog -= message?.length ?? 0
    return message
  }
}
