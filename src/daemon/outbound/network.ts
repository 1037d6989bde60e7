import { isIP, type Socket } from 'node:net'
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls'
import { connectFirst } from '../../../agent/engine/registry/connect-first.ts'
import { NameLookup } from '../../../agent/engine/registry/name-lookup.ts'
import type { RegistryConfig } from '../../../agent/engine/registry/registry-config.ts'
import { abortable } from '../../base/async/abort.ts'

const CONNECT_TIMEOUT_MS = 10_000

export type Proxies = NonNullable<RegistryConfig['proxies']>

/** Both are read for each attempt, so a change needs no new manager process. */
export interface NetworkSettings {
  readonly proxies: () => Promise<Proxies>
  /** Trusted authorities in PEM. */
  readonly roots: () => Promise<string>
}

/** Connections to servers outside the cluster. Each ends when its signal aborts. */
export class Network {
  readonly proxies: () => Promise<Proxies>
  readonly #roots: () => Promise<string>
  readonly #isOutdated: (() => Promise<boolean>) | undefined
  /** Parsing the host's authorities costs more than a heartbeat's handshake. */
  #trust: { readonly roots: string; readonly context: SecureContext } | undefined

  /** @param isOutdated asked when a connection is open, and fails it by saying yes */
  constructor({ proxies, roots }: NetworkSettings, isOutdated?: () => Promise<boolean>) {
    this.#isOutdated = isOutdated
    this.proxies = proxies
    this.#roots = roots
  }

  async trust(): Promise<SecureContext> {
    const roots = await this.#roots()
    if (this.#trust?.roots !== roots) this.#trust = { roots, context: createSecureContext({ ca: roots }) }
    return this.#trust.context
  }

  async connect(host: string, port: number, signal: AbortSignal): Promise<Socket> {
    const family = isIP(host)
    // A lookup of its own, so that a name without an answer delays no other channel.
    const addresses = family === 0 ? await new NameLookup().all(host, signal) : [{ address: host, family }]
    const connecting = connectFirst(addresses, port, CONNECT_TIMEOUT_MS).then(socket => destroyOnAbort(socket, signal))
    // After an abort nobody waits for it.
    connecting.catch(() => undefined)
    const socket = await abortable(connecting, signal)
    if ((await this.#isOutdated?.()) === true) throw new Error('the message is outdated')
    return socket
  }

  async secure(socket: Socket, host: string, signal: AbortSignal): Promise<Socket> {
    const options = { socket, host, secureContext: await this.trust(), ...(isIP(host) === 0 && { servername: host }) }
    const secured = destroyOnAbort(connectTls(options), signal)
    const handshake = new Promise<Socket>((resolve, reject) => {
      secured.once('secureConnect', () => resolve(secured)).once('error', reject)
    })
    handshake.catch(() => undefined)
    return abortable(handshake, signal)
  }
}

function destroyOnAbort<S extends Socket>(socket: S, signal: AbortSignal): S {
  // Its user sees errors too; between two users, one would end the process.
  socket.on('error', () => socket.destroy())
  if (signal.aborted) socket.destroy()
  else signal.addEventListener('abort', () => socket.destroy(), { once: true })
  return socket
}

export function isLoopback(host: string): boolean {
  return /^(localhost|127(\.\d+){3}|\[?::1\]?)$/i.test(host)
}

/** Percent-decodes a part of a URL. Invalid input is kept, because people also write passwords unencoded. */
export function percentDecode(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
