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

/** Real: src/platform/acme/acme-authority.ts. */
export interface CertificateAuthority {
  /** A new account key, and the digest that HTTP-01 challenges are answered with. */
  createKey(): Promise<{ readonly keyPem: string; readonly thumbprint: string }>
  /**
   * Orders a certificate for a host, whose port 80 answers the challenge already.
   * @throws ShoalError `certificate-refused` with the authority's reason
   */
  order(account: AcmeAccount, host: string, signal: AbortSignal): Promise<IssuedCertificate>
}
