/** The terminal, a page of its own in a frame: xterm needs inline styles, which the dashboard's policy forbids. */
import { FitAddon } from '@xterm/addon-fit'
import { Terminal } from '@xterm/xterm'
import type { Session } from '../../api/dashboard/access.ts'
import type { TerminalMessage, TerminalRequest } from '../../api/dashboard/live.ts'
import { openSocket, storedSession } from './session.ts'

function connect(terminal: Terminal, session: Session, taskId: string): void {
  const path = `/shoal/tasks/${encodeURIComponent(taskId)}/terminal?cols=${terminal.cols}&rows=${terminal.rows}`
  const socket = openSocket(session, path)
  socket.binaryType = 'arraybuffer'
  let closeReason = 'no connection: the task may have ended, or a proxy on the way does not pass WebSockets'
  const send = (data: string | Uint8Array<ArrayBuffer>): void => {
    if (socket.readyState === WebSocket.OPEN) socket.send(data)
  }
  const resize = (): void => send(JSON.stringify({ resize: [terminal.cols, terminal.rows] } satisfies TerminalRequest))
  socket.onopen = () => {
    closeReason = 'the connection was closed'
    resize()
  }
  socket.onmessage = ({ data }: MessageEvent<string | ArrayBuffer>) => {
    if (typeof data !== 'string') return terminal.write(new Uint8Array(data))
    const message = JSON.parse(data) as TerminalMessage
    closeReason = 'exit' in message ? `the shell ended with status ${message.exit}` : message.error
  }
  socket.onclose = () => terminal.write(`\r\n[${closeReason}]\r\n`)
  terminal.onData(text => send(new TextEncoder().encode(text)))
  terminal.onBinary(text => send(Uint8Array.from(text, character => character.charCodeAt(0))))
  terminal.onResize(resize)
}

function main(): void {
  const terminal = new Terminal({
    fontFamily: 'ui-monospace, Menlo, Consolas, "DejaVu Sans Mono", monospace',
    fontSize: 13,
    theme: { background: '#0a1116', foreground: '#dbe7ee' },
  })
  const fit = new FitAddon()
  terminal.loadAddon(fit)
  terminal.open(document.body)
  fit.fit()
  addEventListener('resize', () => fit.fit())
  // The shell gets Tab and Escape, so the keyboard needs another way out.
  terminal.attachCustomKeyEventHandler(({ key, ctrlKey }) => {
    if (key !== 'F6' && !(ctrlKey && key === ']')) return true
    parent.document.getElementById('close-terminal')?.focus()
    return false
  })
  terminal.focus()
  const session = storedSession()
  if (session === undefined) terminal.write('[this tab has no session]')
  else connect(terminal, session, location.hash.slice(1))
}

main()
