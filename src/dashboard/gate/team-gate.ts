import { X509Certificate } from 'node:crypto'
import { createServer, type Server } from 'node:https'
import { isIP } from 'node:net'
import { TLS_CIPHERS } from '../../base/tls-ciphers.ts'
import { Gate, SERVER_OPTIONS, type GateDeps } from './gate.ts'

const HANDSHAKE_TIMEOUT_MS = 10_000
const TLS_OPTIONS = { minVersion: 'TLSv1.2', ciphers: TLS_CIPHERS } as const

/** In PEM. */
export interface KeyPair {
  readonly cert: Buffer
  readonly key: Buffer
}

/**
 * The gate that the daemon runs. It requires TLS, and accepts only requests for a host name or address in its
 * certificate.
 */
export class TeamGate {
  readonly gate: Gate
  readonly #server: Server
  #certificate: X509Certificate

  /** @throws Error if certificate and key are unusable */
  constructor(pair: KeyPair, deps: Omit<GateDeps, 'isOwnName' | 'tlsServer'>) {
    this.#certificate = new X509Certificate(pair.cert)
    this.#server = createServer({ ...SERVER_OPTIONS, ...TLS_OPTIONS, ...pair, handshakeTimeout: HANDSHAKE_TIMEOUT_MS })
    this.gate = new Gate({ ...deps, tlsServer: this.#server, isOwnName: name => this.#isOwnName(name) })
  }

  /** Uses this key pair for new connections. @throws Error if it is unusable; the previous pair then stays in use */
  useKeyPair(pair: KeyPair): void {
    const certificate = new X509Certificate(pair.cert)
    this.#server.setSecureContext({ ...TLS_OPTIONS, ...pair })
    this.#certificate = certificate
  }

  /** The name for links: the first of `preferred` that the certificate has, else its first one without a wildcard. */
  nameForLinks(preferred: readonly string[]): string | undefined {
    const listed = (this.#certificate.subjectAltName ?? '').matchAll(/(?:^|, )(?:DNS|IP Address):([\w.:-]+)(?=,|$)/g)
    return [...preferred, ...[...listed].map(([, name = '']) => name)].find(name => this.#isOwnName(name))
  }

  #isOwnName(name: string): boolean {
    // OpenSSL reads a leading dot as "any subdomain".
    if (name.startsWith('.')) return false
    return (isIP(name) === 0 ? this.#certificate.checkHost(name) : this.#certificate.checkIP(name)) !== undefined
  }
}
