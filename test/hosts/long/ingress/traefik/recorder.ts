import { once } from 'node:events'
import { createServer, IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { WebSocketServer } from 'ws'
import { ANSWERS, textOf, type AnswerName } from './answers.ts'
import { EXCHANGE_HEADER, noteHeaders, summary, type Observation } from './observation.ts'
import { DECIDER } from './stacks.ts'

export const HEADER_BYTES = 500_000
export const TASK_DATE = 'Tue, 02 Jan 2024 00:00:00 GMT'
const BUSY_MS = 4_000
/** After this, the beginning of an answer counts as held back by the proxy. */
const HELD_MS = 10_000

/** Node.js refuses a URL with unescaped UTF-8, so the one word that has some is masked before its parser sees it. */
const WORD = Buffer.from('größe')
const MASK = 'gr____e'

function maskWord(chunk: Buffer): void {
  if (!/^[A-Z]+ \//.test(chunk.toString('latin1', 0, 12))) return
  const line = chunk.subarray(0, chunk.includes('\r') ? chunk.indexOf('\r') : undefined)
  for (let at = line.indexOf(WORD); at >= 0; at = line.indexOf(WORD)) line.write(MASK, at)
}

/** Like most servers, the tasks answer an offer of any other protocol as an ordinary request. */
class TaskRequest extends IncomingMessage {
  get upgrade(): boolean {
    return this.headers.upgrade === 'websocket'
  }
  set upgrade(_: boolean) {}
}

export interface Exchange {
  readonly seen: Observation
  readonly answer: AnswerName
  /** Resolves when the client has a part of the body, or has ended. */
  readonly arrived: Promise<unknown>
}

/** All tasks of all stacks: notes what they get, and answers as the exchange says. */
export class Recorder {
  readonly exchanges = new Map<string, Exchange>()
  readonly #sockets = new WebSocketServer({ noServer: true })

  async listen(service: string, address: string, port: number): Promise<Server> {
    const options = { maxHeaderSize: HEADER_BYTES, IncomingMessage: TaskRequest, keepAliveTimeout: 0 }
    const server = createServer(options, (request, response) => {
      const isQuestion = service === DECIDER.service && request.url === DECIDER.path
      const exchange = this.#note(isQuestion ? 'decider' : 'task', `${service}:${port}`, request)
      response.sendDate = false
      response.setHeader('Date', TASK_DATE)
      if (exchange === undefined) response.end()
      else if (isQuestion) decide(request, response)
      else void serve(exchange, request, response)
    })
    server.maxHeadersCount = 0
    server.on('connection', socket => socket.prependListener('data', maskWord))
    server.on('upgrade', (request, socket, head) => {
      this.#note('task', `${service}:${port}`, request)
      socket.on('error', () => socket.destroy())
      this.#sockets.handleUpgrade(request, socket, head, peer => {
        peer.on('error', () => peer.terminate())
        peer.on('message', (data, isBinary) =>
          isBinary || !(data as Buffer).equals(Buffer.from('bye')) ? peer.send(data) : peer.close(4000, 'bye'),
        )
      })
    })
    await once(server.listen(port, address), 'listening')
    return server
  }

  #note(who: string, place: string, request: IncomingMessage): Exchange | undefined {
    const exchange = this.exchanges.get(String(request.headers[EXCHANGE_HEADER]))
    if (exchange === undefined) return undefined
    const { seen } = exchange
    const [, path = '', query = ''] =
      /^([^?]*)(.*)$/s.exec(request.url?.replaceAll(MASK, WORD.toString('latin1')) ?? '') ?? []
    seen.set(`${who}.requests`, String(Number(seen.get(`${who}.requests`) ?? 0) + 1))
    seen.set(`${who}.service`, place).set(`${who}.method`, request.method ?? '')
    seen.set(`${who}.path`, path).set(`${who}.query`, query)
    noteHeaders(seen, `${who}.header`, request.rawHeaders)
    return exchange
  }
}

async function serve(
  { seen, answer, arrived }: Exchange,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  seen.set('task.body', 'incomplete')
  if (answer === 'busy') await sleep(BUSY_MS)
  const body = await buffer(request).catch(() => undefined)
  if (body === undefined) return
  seen.set('task.body', summary(body))
  noteHeaders(seen, 'task.trailer', request.rawTrailers)
  await ANSWERS[answer](response, async () => {
    if (request.method === 'HEAD') return
    const isHeld = await Promise.race([arrived.then(() => false), sleep(HELD_MS, true, { ref: false })])
    seen.set('client.beginning', isHeld ? 'held back' : 'passed on')
  })
}

/** As a single sign-on does: by the session, and by the path that the proxy reports. */
function decide({ headers }: IncomingMessage, response: ServerResponse): void {
  const user = headers['x-session']
  const html = { 'Content-Type': 'text/html' }
  if (user === undefined)
    response.writeHead(302, { ...html, Location: 'https://authelia.test/?rd=a%2Fb', 'Set-Cookie': ['a=1', 'b=2'] })
  else if (user === 'expired') response.writeHead(401, { ...html, 'WWW-Authenticate': 'Basic realm="sso"' })
  else if (user === 'blocked' || String(headers['x-forwarded-uri']).startsWith('/admin')) response.writeHead(403, html)
  else response.writeHead(200, { 'Remote-User': user, ...(user === 'ada' ? { 'Remote-Groups': ['a', 'b'] } : {}) })
  response.end(textOf(user === 'blocked' ? 8_100 : 100))
}
