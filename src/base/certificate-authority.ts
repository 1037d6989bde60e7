/** The cluster's account at an ACME certificate authority. */
export interface AcmeAccount {
  /** URL of the authority's directory. */
  readonly directory: string
  /** Where the authority writes to; may be empty. */
  readonly email: string
  readonly keyPem: string
}

export interface IssuedCertificate {
  /** Certificate, chain and private key. */
  readonly pem: string
  readonly notBeforeMs: number
  readonly notAfterMs: number
}

export interface CertificateOrder {
  readonly host: string
  /**
   * Asks for TLS-ALPN-01 instead of HTTP-01. Gets the validation certificate with its key in PEM, and resolves when
   * the nodes present it.
   */
  readonly presentTlsAlpn?: ((pem: string) => Promise<void>) | undefined
}

/** Real: src/platform/acme/acme-authority.ts. */
export interface CertificateAuthority {
  /** A new account key, and the digest that HTTP-01 challenges are answered with. */
  createKey(): Promise<{ readonly keyPem: string; readonly thumbprint: string }>
  /**
   * Orders a certificate for a host. Port 80 of the nodes answers HTTP-01 challenges without preparation.
   * @throws ShoalError `certificate-refused` with the authority's reason
   */
  order(account: AcmeAccount, order: CertificateOrder, signal: AbortSignal): Promise<IssuedCertificate>
}
