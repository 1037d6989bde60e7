import { X509Certificate } from 'node:crypto'
import { AsnConvert } from '@peculiar/asn1-schema'
import { AuthorityKeyIdentifier, Certificate, id_ce_authorityKeyIdentifier } from '@peculiar/asn1-x509'
import type * as Acme from 'acme-client'
import {
  CertificateRefusal,
  type AcmeAccount,
  type CertificateAuthority,
  type CertificateOrder,
  type IssuedCertificate,
  type RenewalInfo,
} from '../../base/certificate-authority.ts'
import type { Clock } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import { retryAfterMsOf } from '../../base/retry-after.ts'
import { agentFor } from '../../system/outgoing-http.ts'
import { proxyUnlessPrivate, type Proxies } from '../../system/proxy-rules.ts'
import { sha256 } from '../../system/sha256.ts'
import { SystemClock } from '../clock/system-clock.ts'
import { loadAcmeLibrary, type AcmeLibrary } from './acme-library.ts'
import { runOrder } from './acme-order.ts'
import { orderByLego } from './lego.ts'

/** The maximum length of a common name in X.509. */
const COMMON_NAME_MAX = 64

/** The parts of a directory (RFC 8555, 7.1.1) that are read here. */
interface Directory {
  readonly newOrder?: string
  readonly renewalInfo?: string
  readonly meta?: { readonly profiles?: object }
}

/** Orders certificates by ACME (RFC 8555) with HTTP-01, TLS-ALPN-01 (RFC 8737) or DNS-01 challenges. */
export class AcmeAuthority implements CertificateAuthority {
  readonly #roots: () => Promise<string>
  readonly #proxies: () => Promise<Proxies>
  readonly #clock: Clock
  #library: Promise<AcmeLibrary> | undefined
  /**
   * The account registration in progress. Concurrent orders share it, because an external account binding may be
   * single-use.
   */
  #opening: { readonly account: string; readonly client: Promise<Acme.Client> } | undefined

  /** @param roots certificates that this machine trusts, in PEM: a company's authority may be among them */
  constructor(
    roots: () => Promise<string>,
    clock: Clock = new SystemClock(),
    proxies = async (): Promise<Proxies> => ({}),
  ) {
    this.#proxies = proxies
    this.#roots = roots
    this.#clock = clock
  }

  async createKey(): Promise<{ readonly keyPem: string; readonly thumbprint: string }> {
    const { crypto } = await this.#load()
    const key = await crypto.createPrivateEcdsaKey('P-256')
    // The JWK thumbprint (RFC 7638) hashes the key's required members as JSON, sorted by name and without white space.
    const { crv, kty, x, y } = crypto.getJwk(key) as Acme.EcdsaPublicJwk
    const thumbprint = sha256(JSON.stringify({ crv, kty, x, y })).toString('base64url')
    return { keyPem: key.toString(), thumbprint }
  }

  async order(account: AcmeAccount, order: CertificateOrder, signal: AbortSignal): Promise<IssuedCertificate> {
    const { crypto } = await this.#load()
    const { host } = order
    const [key, csr] = await crypto.createCsr(
      { ...(host.length > COMMON_NAME_MAX ? {} : { commonName: host }), altNames: [host] },
      await crypto.createPrivateEcdsaKey('P-256'),
    )
    try {
      const chain = await this.#orderChain(account, order, csr, signal)
      const { notBefore, notAfter } = crypto.readCertificateInfo(chain)
      return {
        pem: `${chain.trim()}\n${key.toString()}`,
        notBeforeMs: notBefore.getTime(),
        notAfterMs: notAfter.getTime(),
      }
    } catch (error) {
      signal.throwIfAborted()
      throw error instanceof CertificateRefusal ? error : new CertificateRefusal(messageOf(error), 'unreachable')
    }
  }

  async renewalInfo(directory: string, pem: string, signal: AbortSignal): Promise<RenewalInfo | undefined> {
    const { renewalInfo: url } = await this.#directory(directory, signal)
    const id = certificateIdOf(pem)
    if (url === undefined || id === undefined) return undefined
    return fetchRenewalInfo(await this.#load(), url, id, { nowMs: this.#clock.nowMs(), signal })
  }

  async #orderChain(account: AcmeAccount, order: CertificateOrder, csr: Buffer, signal: AbortSignal): Promise<string> {
    const { profile, replaces, dnsProvider: provider } = order
    const { renewalInfo, meta } = await this.#directory(account.directory, signal)
    // Check the profile here, because a CA without profiles would silently ignore it in the order.
    const profiles = Object.keys(meta?.profiles ?? {})
    if (profile !== undefined && !profiles.includes(profile))
      throw new CertificateRefusal(`it has no profile ${profile}; it has ${profiles.join(', ') || 'none'}`, 'profile')
    const client = await this.#open(account)
    if (provider !== undefined) {
      const [roots, configuredProxies, url] = [await this.#roots(), await this.#proxies(), new URL(account.directory)]
      // If this process reaches the CA without a proxy, so must lego: `none` is its NO_PROXY list.
      const proxies =
        (await proxyUnlessPrivate(url, configuredProxies)) === undefined
          ? { ...configuredProxies, none: `${url.hostname},${configuredProxies.none ?? ''}` }
          : configuredProxies
      return orderByLego(
        { account, accountUrl: client.getAccountUrl(), provider, profile, request: csr, roots, proxies },
        signal,
      )
    }
    const replacesId = renewalInfo === undefined || replaces === undefined ? undefined : certificateIdOf(replaces)
    return runOrder({ library: await this.#load(), client, clock: this.#clock, signal }, order, csr, replacesId)
  }

  async #directory(url: string, signal: AbortSignal): Promise<Directory> {
    const { axios } = await this.#load()
    const { data } = await axios
      .get<Directory | null>(url, { signal, validateStatus: null })
      .catch((error: unknown) => {
        if (!(error instanceof CertificateRefusal) || error.reason !== undefined) throw error
        const reason = error.message.replace(url, 'it')
        throw new CertificateRefusal(`${url} is not an ACME directory: ${reason}`, 'directory')
      })
    if (typeof data?.newOrder !== 'string') throw new CertificateRefusal(`${url} is not an ACME directory`, 'directory')
    return data
  }

  async #open(account: AcmeAccount): Promise<Acme.Client> {
    const library = await this.#load()
    const key = JSON.stringify(account)
    if (this.#opening?.account !== key) this.#opening = { account: key, client: openAccount(library, account) }
    try {
      return await this.#opening.client
    } finally {
      this.#opening = undefined
    }
  }

  /** Loads acme-client on first use: most managers never order a certificate. */
  #load(): Promise<AcmeLibrary> {
    return (this.#library ??= loadAcmeLibrary(
      async url => agentFor(url, await this.#proxies(), { ca: await this.#roots() }),
      this.#clock,
    ))
  }
}

/**
 * Creates or finds the account. acme-client also updates an existing account, and CAs refuse an update that changes
 * nothing, so that error is ignored.
 */
async function openAccount(
  { Client }: AcmeLibrary,
  { directory, email, keyPem, binding }: AcmeAccount,
): Promise<Acme.Client> {
  const client = new Client({
    directoryUrl: directory,
    accountKey: keyPem,
    ...(binding === undefined ? {} : { externalAccountBinding: binding }),
  })
  try {
    await client.createAccount({
      termsOfServiceAgreed: true,
      ...(email === '' ? {} : { contact: [`mailto:${email}`] }),
    })
  } catch (error) {
    if (hasAccount(client)) return client
    // ACME has no error type for a wrong external account binding, so an unclassified error is attributed to the
    // binding.
    const isBindingError = binding !== undefined && error instanceof CertificateRefusal && error.reason === undefined
    throw isBindingError ? new CertificateRefusal(error.message, 'binding') : error
  }
  return client
}

function hasAccount(client: Acme.Client): boolean {
  try {
    return client.getAccountUrl() !== ''
  } catch {
    return false
  }
}

interface RenewalInfoResponse {
  readonly suggestedWindow?: { readonly start?: string; readonly end?: string }
  readonly explanationURL?: string
}

/**
 * The id of the PEM's first certificate for ACME Renewal Information (RFC 9773). Undefined if it has no authority key
 * identifier.
 */
function certificateIdOf(pem: string): string | undefined {
  const { extensions, serialNumber } = AsnConvert.parse(new X509Certificate(pem).raw, Certificate).tbsCertificate
  const extension = extensions?.find(({ extnID }) => extnID === id_ce_authorityKeyIdentifier)
  const key = extension && AsnConvert.parse(extension.extnValue, AuthorityKeyIdentifier).keyIdentifier
  return key && [key.buffer, serialNumber].map(bytes => Buffer.from(bytes).toString('base64url')).join('.')
}

/** Fetches a certificate's ACME Renewal Information (RFC 9773). @param url `renewalInfo` of the directory */
async function fetchRenewalInfo(
  { axios }: AcmeLibrary,
  url: string,
  certificateId: string,
  { nowMs, signal }: { readonly nowMs: number; readonly signal: AbortSignal },
): Promise<RenewalInfo> {
  const { data, headers } = await axios.get<RenewalInfoResponse | null>(`${url.replace(/\/$/, '')}/${certificateId}`, {
    signal,
    validateStatus: null,
  })
  const startMs = Date.parse(data?.suggestedWindow?.start ?? '')
  const endMs = Date.parse(data?.suggestedWindow?.end ?? '')
  if (!(startMs < endMs)) throw new CertificateRefusal('the authority suggests no valid renewal window')
  const retryAfterMs = retryAfterMsOf(headers['retry-after'], nowMs)
  return { startMs, endMs, retryAfterMs, explanationUrl: data?.explanationURL }
}
