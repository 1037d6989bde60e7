import { Agent } from 'node:https'
import type * as Acme from 'acme-client'
import type {
  AcmeAccount,
  CertificateAuthority,
  CertificateOrder,
  IssuedCertificate,
} from '../../base/certificate-authority.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import { sha256 } from '../../system/sha256.ts'

const REQUEST_TIMEOUT_MS = 30_000
/** Pauses between questions whether a challenge was checked: some two minutes in all. */
const POLLING = { backoffAttempts: 16, backoffMin: 500, backoffMax: 10_000 }

/** Orders certificates by ACME (RFC 8555) with HTTP-01 or TLS-ALPN-01 (RFC 8737) challenges. */
export class AcmeAuthority implements CertificateAuthority {
  readonly #roots: () => Promise<string>
  #client: Promise<typeof Acme> | undefined

  /** @param roots certificates that this machine trusts, in PEM: a company's authority may be among them */
  constructor(roots: () => Promise<string>) {
    this.#roots = roots
  }

  async createKey(): Promise<{ readonly keyPem: string; readonly thumbprint: string }> {
    const { crypto } = await this.#load()
    const key = await crypto.createPrivateEcdsaKey('P-256')
    // RFC 7638: the members of the key in their order, without white space.
    const { crv, kty, x, y } = crypto.getJwk(key) as Acme.EcdsaPublicJwk
    const thumbprint = sha256(JSON.stringify({ crv, kty, x, y })).toString('base64url')
    return { keyPem: key.toString(), thumbprint }
  }

  async order(
    account: AcmeAccount,
    { host, presentTlsAlpn }: CertificateOrder,
    signal: AbortSignal,
  ): Promise<IssuedCertificate> {
    const { Client, crypto } = await this.#load()
    const client = new Client({ directoryUrl: account.directory, accountKey: account.keyPem, ...POLLING })
    try {
      await openAccount(client, account.email)
      const order = await client.createOrder({ identifiers: [{ type: 'dns', value: host }] })
      for (const authorization of await client.getAuthorizations(order)) {
        signal.throwIfAborted()
        if (authorization.status === 'valid') continue
        const wanted: string = presentTlsAlpn === undefined ? 'http-01' : 'tls-alpn-01'
        const challenge = authorization.challenges.find(({ type }) => type === wanted)
        if (challenge === undefined) throw new Error(`the authority offers no ${wanted} challenge`)
        if (presentTlsAlpn !== undefined) {
          const [key, certificate] = await crypto.createAlpnCertificate(
            authorization,
            await client.getChallengeKeyAuthorization(challenge),
            await crypto.createPrivateEcdsaKey('P-256'),
          )
          await presentTlsAlpn(`${certificate.toString().trim()}\n${key.toString()}`)
        }
        await client.completeChallenge(challenge)
        await client.waitForValidStatus(challenge)
      }
      const [key, request] = await crypto.createCsr(
        { commonName: host, altNames: [host] },
        await crypto.createPrivateEcdsaKey('P-256'),
      )
      const chain = await client.getCertificate(await client.finalizeOrder(order, request))
      const { notBefore, notAfter } = crypto.readCertificateInfo(chain)
      return {
        pem: `${chain.trim()}\n${key.toString()}`,
        notBeforeMs: notBefore.getTime(),
        notAfterMs: notAfter.getTime(),
      }
    } catch (cause) {
      signal.throwIfAborted()
      throw new ShoalError('unavailable', 'certificate-refused', messageOf(cause), { cause })
    }
  }

  /** Loaded with the first order: most managers never make one. */
  #load(): Promise<typeof Acme> {
    return (this.#client ??= import('acme-client').then(async module => {
      const client = module.default as unknown as typeof Acme
      client.axios.defaults.httpsAgent = new Agent({ ca: await this.#roots() })
      client.axios.defaults.timeout = REQUEST_TIMEOUT_MS
      return client
    }))
  }
}

/** Creates or finds the account. The library updates one that exists, which authorities refuse if nothing changes. */
async function openAccount(client: Acme.Client, email: string): Promise<void> {
  try {
    await client.createAccount({
      termsOfServiceAgreed: true,
      ...(email === '' ? {} : { contact: [`mailto:${email}`] }),
    })
  } catch (error) {
    if (!hasAccount(client)) throw error
  }
}

function hasAccount(client: Acme.Client): boolean {
  try {
    return client.getAccountUrl() !== ''
  } catch {
    return false
  }
}
