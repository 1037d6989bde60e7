import { ShoalError } from './errors.ts'

/** The cluster's account at an ACME certificate authority. */
export interface AcmeAccount {
  /** URL of the authority's directory. */
  readonly directory: string
  /** Contact address for the CA; may be empty. */
  readonly email: string
  readonly keyPem: string
  /** External account binding (RFC 8555, 7.3.4), with the key in base64url. */
  readonly binding?: { readonly kid: string; readonly hmacKey: string } | undefined
}

export interface IssuedCertificate {
  /** Certificate, chain and private key. */
  readonly pem: string
  readonly notBeforeMs: number
  readonly notAfterMs: number
}

/** Validated by HTTP-01, unless one of the last three fields is set. */
export interface CertificateOrder {
  readonly host: string
  readonly profile?: string | undefined
  /** The certificate that is renewed, in PEM. */
  readonly replaces?: string | undefined
  /** TLS-ALPN-01: gets the validation certificate with its key in PEM, and resolves when the nodes present it. */
  readonly presentTlsAlpn?: ((pem: string) => Promise<void>) | undefined
  /** DNS-01: gets the value of the TXT record, and resolves when the nodes serve it. */
  readonly presentDns?: ((value: string) => Promise<void>) | undefined
  /** DNS-01 through the API of a provider. */
  readonly dnsProvider?: DnsProvider | undefined
}

export interface DnsProvider {
  /** The provider's name in lego. */
  readonly name: string
  readonly variables: Readonly<Record<string, string>>
  /** DNS resolvers to use. Empty: the host's. */
  readonly resolvers: readonly string[]
}

/** ACME Renewal Information (RFC 9773). */
export interface RenewalInfo {
  readonly startMs: number
  readonly endMs: number
  readonly retryAfterMs: number | undefined
  readonly explanationUrl: string | undefined
}

/** Why an order failed, with one value for each distinct remedy. Stored in the certificate's status. */
export type RefusalCause =
  | 'limit'
  | 'unreachable'
  | 'directory'
  | 'email'
  | 'binding'
  | 'profile'
  | 'name'
  | 'delegation'
  | 'dns-port'
  | 'provider'
  | 'propagation'

export class CertificateRefusal extends ShoalError {
  /** Undefined: the validation failed, or the cause is unknown. */
  readonly reason: RefusalCause | undefined
  readonly retryAfterMs: number | undefined

  constructor(message: string, reason?: RefusalCause, retryAfterMs?: number) {
    super('unavailable', 'certificate-refused', message)
    this.reason = reason
    this.retryAfterMs = retryAfterMs
  }
}

/** An ACME client. Implemented in src/platform/acme/acme-authority.ts. */
export interface CertificateAuthority {
  /** A new account key, and the digest that HTTP-01 challenges are answered with. */
  createKey(): Promise<{ readonly keyPem: string; readonly thumbprint: string }>
  /**
   * Orders a certificate for a host. HTTP-01 needs no callback, because the nodes answer its challenges on port 80 by
   * themselves. Does not wait for a rate limit to end.
   * @throws CertificateRefusal with the authority's reason
   */
  order(account: AcmeAccount, order: CertificateOrder, signal: AbortSignal): Promise<IssuedCertificate>
  /**
   * When to renew a certificate in PEM; undefined if the authority does not say.
   * @throws CertificateRefusal
   */
  renewalInfo?(directory: string, pem: string, signal: AbortSignal): Promise<RenewalInfo | undefined>
}
