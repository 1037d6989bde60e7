import { connect, type ClientHttp2Session, type Http2Stream } from 'node:http2'
import type { Duplex } from 'node:stream'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import { withBufferedWrites, REASON_HEADER, SESSION_OPTIONS, superviseSession } from './tunnel-link.ts'

/** The client end of a tunnel, which asks the other end to connect to TCP ports. */
export class Tunnel {
  readonly #session: ClientHttp2Session
  #streams = 0
  #isRetired = false

  constructor(connection: Duplex, clock: Clock) {
    this.#session = connect('http://localhost', {
      ...SESSION_OPTIONS,
      createConnection: () => withBufferedWrites(connection),
    })
    superviseSession(this.#session, connection, clock)
  }

  get isOpen(): boolean {
    return !this.#session.closed && !this.#session.destroyed
  }

  /**
   * Resolves when the other end has connected to the port.
   * @throws ShoalError `port-unreachable` with that end's reason, `tunnel-broken`
   */
  async connect(port: number): Promise<Http2Stream> {
    if (!this.isOpen) throw broken()
    const stream = this.#session.request({ ':method': 'CONNECT', ':authority': `localhost:${port}` })
    this.#streams++
    return new Promise((resolve, reject) => {
      stream.on('error', () => undefined)
      stream.once('close', () => {
        reject(broken())
        if (--this.#streams === 0 && this.#isRetired) this.destroy()
      })
      stream.once('response', headers => {
        if (headers[':status'] === 200) return resolve(stream)
        reject(new ShoalError('unavailable', 'port-unreachable', decodeURIComponent(String(headers[REASON_HEADER]))))
        stream.destroy()
      })
    })
  }

  /** Closes the tunnel once its last connection has ended. */
  retire(): void {
    this.#isRetired = true
    if (this.#streams === 0) this.destroy()
  }

  destroy(): void {
    this.#session.destroy()
  }
}

function broken(): ShoalError {
  return new ShoalError('unavailable', 'tunnel-broken', 'the connection to the task was lost')
}
