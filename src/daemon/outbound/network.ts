import { isIP, type Socket } from 'node:net'
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls'
import { connectFirst } from '../../../agent/engine/registry/connect-first.ts'
import { NameLookup } from '../../../agent/engine/registry/name-lookup.ts'
import { abortable } from '../../base/async/abort.ts'
import type { Proxies } from '../../system/proxy-rules.ts'

const CONNECT_TIMEOUT_MS = 10_000

/** Proxy and CA settings. Both are read for each attempt, so a change needs no restart of the manager. */
export interface NetworkSettings {
  readonly proxies: () => Promise<Proxies>
  /** Trusted CA certificates in PEM. */
  readonly roots: () => Promise<string>
}

/** Opens TCP and TLS connections to servers outside the cluster. Each closes when its signal aborts. */
export class Network {
  readonly proxies: () => Promise<Proxies>
  readonly #roots: () => Promise<string>
  readonly #isMessageOutdated: (() => Promise<boolean>) | undefined
  /** Cached TLS context. Parsing the host's CA bundle costs more than a handshake. */
  #trust: { readonly roots: string; readonly context: SecureContext } | undefined

  /**
   * @param isMessageOutdated whether the alert to be sent has become outdated. It is called once a connection is open;
   * if it returns true, `connect` fails
   */
  constructor({ proxies, roots }: NetworkSettings, isMessageOutdated?: () => Promise<boolean>) {
    this.#isMessageOutdated = isMessageOutdated
    this.proxies = proxies
    this.#roots = roots
  }

  async secureContext(): Promise<SecureContext> {
    const roots = await this.#roots()
    if (this.#trust?.roots !== roots) this.#trust = { roots, context: createSecureContext({ ca: roots }) }
    return this.#trust.context
  }

  async connect(host: string, port: number, signal: AbortSignal): Promise<Socket> {
    const family = isIP(host)
    // Use a separate resolver, so that a hanging DNS lookup delays no other connection.
    const addresses = family === 0 ? await new NameLookup().all(host, signal) : [{ address: host, family }]
    const connecting = connectFirst(addresses, port, CONNECT_TIMEOUT_MS).then(socket => destroyOnAbort(socket, signal))
    // Avoids an unhandled rejection: after an abort nobody awaits this promise.
    connecting.catch(() => undefined)
    const socket = await abortable(connecting, signal)
    if ((await this.#isMessageOutdated?.()) === true) throw new Error('the message is outdated')
    return socket
  }

  async secure(socket: Socket, host: string, signal: AbortSignal): Promise<Socket> {
    const options = {
      socket,
      host,
      secureContext: await this.secureContext(),
      ...(isIP(host) === 0 && { servername: host }),
    }
    const secured = destroyOnAbort(connectTls(options), signal)
    const handshake = new Promise<Socket>((resolve, reject) => {
      secured.once('secureConnect', () => resolve(secured)).once('error', reject)
    })
    handshake.catch(() => undefined)
    return abortable(handshake, signal)
  }
}

function destroyOnAbort<S extends Socket>(socket: S, signal: AbortSignal): S {
  // Callers handle errors too, but an error while the socket has no other listener would crash the process.
  socket.on('error', () => socket.destroy())
  if (signal.aborted) socket.destroy()
  else signal.addEventListener('abort', () => socket.destroy(), { once: true })
  return socket
}

export function isLoopback(host: string): boolean {
  return /^(localhost|127(\.\d+){3}|\[?::1\]?)$/i.test(host)
}
