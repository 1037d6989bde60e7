import { X509Certificate } from 'node:crypto'
import type tls from 'node:tls'
import type { Timer } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import { alignedInterval } from './timers.ts'
import type { CredentialsSource } from './credentials-source.ts'
import { MESSAGE_PROTOCOL } from './message-protocol.ts'

/** Interval for verifying open connections against the trusted roots. */
const REVIEW_MS = 1_000

interface Peer {
  readonly socket: tls.TLSSocket
  /** The certificate, then its issuers; DER. */
  readonly certificates: readonly Buffer[]
}

/**
 * Connections authenticated by a certificate. Once a connection's root CA is no longer trusted, its calls in flight may
 * finish, but new ones are refused; message channels, which never end, are closed (D-852).
 */
export class TrustedPeers implements Disposable {
  readonly #credentials: CredentialsSource
  readonly #peers = new Map<string, Peer>()
  readonly #outdated = new Set<string>()
  readonly #timer: Timer
  #roots: string

  constructor(credentials: CredentialsSource) {
    this.#credentials = credentials
    this.#roots = credentials.current().rootCertsPem
    this.#timer = alignedInterval(REVIEW_MS, () => this.#review())
  }

  /** Adds a verified connection. */
  add(socket: tls.TLSSocket): void {
    const certificates = chainOf(socket)
    if (certificates.length === 0) return
    const name = `${socket.remoteAddress}:${socket.remotePort}`
    this.#peers.set(name, { socket, certificates })
    socket.on('close', () => {
      if (this.#peers.get(name)?.socket !== socket) return
      this.#peers.delete(name)
      this.#outdated.delete(name)
    })
  }

  /**
   * Refuses new calls from an untrusted connection. @param name "address:port"
   * @throws ShoalError `certificate-of-old-root` (unavailable): a new connection may succeed
   */
  check(name: string): void {
    this.#review()
    if (this.#outdated.has(name))
      throw new ShoalError(
        'unavailable',
        'certificate-of-old-root',
        'the root certificate was rotated, and this connection is of a certificate of the old one: connect anew',
      )
  }

  [Symbol.dispose](): void {
    this.#timer.cancel()
  }

  #review(): void {
    const { rootCertsPem } = this.#credentials.current()
    if (rootCertsPem === this.#roots) return
    this.#roots = rootCertsPem
    const roots = (rootCertsPem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(
      pem => new X509Certificate(pem),
    )
    this.#outdated.clear()
    for (const [name, { socket, certificates }] of this.#peers) {
      if (certificates.some(der => roots.some(root => isIssuedBy(new X509Certificate(der), root)))) continue
      this.#outdated.add(name)
      if (socket.alpnProtocol === MESSAGE_PROTOCOL) socket.destroy()
    }
  }
}

/**
 * The peer's certificate chain. Avoids getPeerX509Certificate(), which leaks the memory of the issuer certificates that
 * the peer sent.
 */
function chainOf(socket: tls.TLSSocket): readonly Buffer[] {
  const chain = new Set<Buffer>()
  // The loop stops at a repeated certificate, because a root is its own issuer.
  let next = socket.getPeerCertificate(true) as Partial<tls.DetailedPeerCertificate> | null | undefined
  for (; next?.raw !== undefined && !chain.has(next.raw); next = next.issuerCertificate) chain.add(next.raw)
  return [...chain]
}

function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)
}
