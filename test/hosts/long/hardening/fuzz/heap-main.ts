/**
 * heap-main PID: prints the bytes of a Node process's heap that are in use after a full collection. Asks its inspector,
 * which SIGUSR1 opens; runs in the network namespace of the process.
 */
import { WebSocket } from 'ws'
import { eventually } from '../../../../support/until.ts'

const INSPECTOR = 'http://127.0.0.1:9229/json/list'
const INSPECTOR_MS = 5_000

process.kill(Number(process.argv[2]), 'SIGUSR1')
const socket = new WebSocket(await debuggerUrl())
await new Promise((resolve, reject) => {
  socket.once('open', resolve).once('error', reject)
})
// Twice: what the first one finalizes, the second one frees.
for (let id = 1; id <= 2; id++) await ask(id, 'HeapProfiler.collectGarbage', {})
const answer = await ask(3, 'Runtime.evaluate', { expression: 'process.memoryUsage().heapUsed', returnByValue: true })
process.stdout.write(`${String(answer.result?.result?.value)}\n`)
socket.close()

interface Answer {
  readonly id?: number
  readonly result?: { readonly result?: { readonly value?: unknown } }
}

async function ask(id: number, method: string, params: object): Promise<Answer> {
  const answered = new Promise<Answer>(resolve => {
    socket.on('message', (data: Buffer) => {
      const message = JSON.parse(data.toString()) as Answer
      if (message.id === id) resolve(message)
    })
  })
  socket.send(JSON.stringify({ id, method, params }))
  return answered
}

async function debuggerUrl(): Promise<string> {
  return eventually('the inspector answers', INSPECTOR_MS, async () => {
    const [target] = (await (await fetch(INSPECTOR)).json()) as readonly { readonly webSocketDebuggerUrl: string }[]
    return target?.webSocketDebuggerUrl
  })
}
