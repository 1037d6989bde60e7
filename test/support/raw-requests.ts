import { once } from 'node:events'
import { connect as connectHttp2, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http2'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'

/** Sends these bytes to a port on loopback, and returns all that comes back. */
export async function sendRaw(port: number, request: string): Promise<string> {
  const socket = connect(port, '127.0.0.1')
  socket.write(request)
  return text(socket)
}

/** One request over HTTP/2 without TLS. Rejects if the stream is reset. */
export async function overHttp2(
  port: number,
  host: string,
  headers: OutgoingHttpHeaders = {},
  body?: string,
): Promise<{ readonly status: number; readonly body: string }> {
  const session = connectHttp2(`http://127.0.0.1:${port}`, { maxSendHeaderBlockLength: 1_000_000 })
  try {
    const stream = session.request({ ':authority': host, ...headers })
    if (body !== undefined) stream.end(body)
    const [answer] = (await once(stream, 'response')) as [IncomingHttpHeaders]
    return { status: Number(answer[':status']), body: await text(stream) }
  } finally {
    session.destroy()
  }
}
