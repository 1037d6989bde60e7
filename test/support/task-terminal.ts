import { once } from 'node:events'
import { WebSocket } from 'ws'
import type { TerminalMessage } from '../../src/api/dashboard/live.ts'
import { eventually } from './until.ts'

const WAIT_MS = 30_000
const KEPT_CHARACTERS = 100_000

/** A client of GET /shoal/tasks/{id}/terminal. */
export class TaskTerminal {
  readonly socket: WebSocket
  /** Resolves with all text messages when the connection has closed. */
  readonly ended: Promise<readonly TerminalMessage[]>
  output = ''
  bytes = 0

  private constructor(socket: WebSocket) {
    this.socket = socket
    const messages: TerminalMessage[] = []
    socket.on('message', (data: Buffer, isBinary) => {
      if (!isBinary) return void messages.push(JSON.parse(data.toString()) as TerminalMessage)
      this.bytes += data.length
      this.output = (this.output + data.toString()).slice(-KEPT_CHARACTERS)
    })
    this.ended = new Promise(resolve => socket.once('close', () => resolve(messages)))
  }

  static async open(socketPath: string, taskId: string, query = ''): Promise<TaskTerminal> {
    const url = `ws+unix://${socketPath}:/shoal/tasks/${taskId}/terminal${query}`
    const terminal = new TaskTerminal(new WebSocket(url, ['other', 'shoal']))
    await once(terminal.socket, 'open')
    return terminal
  }

  type(text: string): void {
    this.socket.send(Buffer.from(text))
  }

  async shows(pattern: RegExp): Promise<void> {
    await eventually(
      `the terminal shows ${pattern.source}`,
      WAIT_MS,
      async () => pattern.test(this.output) || undefined,
    )
  }
}
