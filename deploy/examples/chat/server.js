// A chat. Messages arrive by POST, are saved in SQLite, and then go to everybody's WebSocket.
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import sqlite3 from 'sqlite3'
import { WebSocketServer } from 'ws'

const MESSAGE_BYTES_MAX = 4096
const SERVICE_RESTART = 1012
const page = readFileSync('index.html', 'utf8')

const database = new sqlite3.Database('/data/chat.db')
/** @type {(sql: string, ...values: string[]) => Promise<{ text: string }[]>} */
const query = promisify(database.all.bind(database))
await query('PRAGMA journal_mode = WAL')
await query('CREATE TABLE IF NOT EXISTS messages (id INTEGER PRIMARY KEY, text TEXT NOT NULL)')

/**
 * @param {import('node:http').IncomingMessage} request
 * @returns {Promise<{ status: number, type?: string, body?: string }>}
 */
async function route(request) {
  switch (`${request.method} ${request.url}`) {
    case 'GET /':
      return { status: 200, type: 'text/html', body: page }
    case 'GET /messages': {
      const rows = await query('SELECT text FROM messages ORDER BY id')
      return { status: 200, type: 'application/json', body: JSON.stringify(rows.map(row => row.text)) }
    }
    case 'POST /messages': {
      if (Number(request.headers['content-length'] ?? Infinity) > MESSAGE_BYTES_MAX) return { status: 413 }
      const message = await text(request)
      await query('INSERT INTO messages (text) VALUES (?)', message)
      for (const socket of sockets.clients) socket.send(message)
      return { status: 201 }
    }
    default:
      return { status: 404 }
  }
}

// Idle connections outlast those of a proxy, so that none closes just as a request arrives.
const server = createServer({ keepAliveTimeout: 120_000 }, async (request, response) => {
  const { status, type = 'text/plain', body } = await route(request).catch(error => {
    console.error(error)
    return { status: 500 }
  })
  if (!server.listening) response.setHeader('connection', 'close')
  response.writeHead(status, { 'content-type': type }).end(body)
})
const sockets = new WebSocketServer({ server, maxPayload: MESSAGE_BYTES_MAX })
sockets.on('connection', socket => socket.on('error', console.error))
server.listen(3000)

// Requests under way are finished. Browsers reconnect to the next container.
process.once('SIGTERM', () => {
  server.close(() => database.close())
  server.closeIdleConnections()
  for (const socket of sockets.clients) socket.close(SERVICE_RESTART)
})
