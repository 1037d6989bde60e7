import type { StoreView } from '../../../../manager/store/object-store.ts'
import { make } from '../../../api/codec/codec.ts'
import type { HttpCertificate, Secret } from '../../../api/generated/objects.ts'
import { acmeSettings, type AcmeSettings } from '../../../api/swarm/http/acme-settings.ts'
import { isWildcard } from '../../../api/swarm/http/certificate-names.ts'
import { isFromOtherDirectory } from '../../../api/swarm/http/certificate-status.ts'
import { readDnsCredentials } from '../../../api/swarm/http/dns-providers.ts'
import { decodeTextFile } from '../../../api/swarm/http/htpasswd.ts'
import { abortable } from '../../../base/async/abort.ts'
import {
  CertificateRefusal,
  type AcmeAccount,
  type CertificateAuthority,
  type CertificateOrder,
  type DnsProvider,
} from '../../../base/certificate-authority.ts'
import type { Clock } from '../../../base/clock.ts'
import { messageOf } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import { statusAfterFailure, type DueOrder } from './certificate-plan.ts'

/** Time allowed for ACME challenge data to reach all nodes. */
export const PROPAGATION_DELAY_MS = 2_000
const ORDER_MINUTES_MAX = 5
/** Order timeout with a DNS provider. Some providers take a quarter of an hour to publish a record. */
const DNS_PROVIDER_ORDER_MINUTES_MAX = 30

const DNS_PORT = 53

interface OrderDeps {
  /** Snapshot of the store from when the order became due. */
  readonly view: StoreView
  readonly keyPem: string
  readonly authority: CertificateAuthority
  readonly clock: Clock
  readonly logger: Logger
  /** Stores a status that contains a challenge response, from where it reaches the nodes. */
  readonly saveStatus: (status: HttpCertificate, signal: AbortSignal) => Promise<void>
}

/** Runs one ACME order with a timeout. Returns the status to store, also after a failure. */
export async function orderCertificate(
  { view, keyPem, authority, clock, logger, saveStatus }: OrderDeps,
  due: DueOrder,
  stop: AbortSignal,
): Promise<{ readonly status: HttpCertificate; readonly pem?: string }> {
  const { host, secret } = due
  const settings = acmeSettings(view.cluster())
  const { directory, email } = settings
  const minutes = challengeMethodOf(host, settings) === 'provider' ? DNS_PROVIDER_ORDER_MINUTES_MAX : ORDER_MINUTES_MAX
  const limit = new AbortController()
  const timer = clock.after(minutes * 60_000, () =>
    limit.abort(new CertificateRefusal(`the order did not finish within ${minutes} minutes`, 'unreachable')),
  )
  const signal = AbortSignal.any([stop, limit.signal])
  let answer: ChallengeAnswer = {}
  const present = async (next: ChallengeAnswer): Promise<void> => {
    signal.throwIfAborted()
    answer = next
    await saveStatus({ ...(secret?.certificate ?? make('HttpCertificate', { host })), ...next }, signal)
    await clock.sleep(PROPAGATION_DELAY_MS, signal)
  }
  try {
    const account = { directory, email, keyPem, binding: externalAccountBinding(view, settings) }
    const issued = await abortable(authority.order(account, buildOrder(view, due, present), signal), signal)
    const { notBeforeMs, notAfterMs, pem } = issued
    logger.info('a certificate was issued', { host, notAfterMs })
    return { status: { host, notBeforeMs, notAfterMs, nextTryMs: 0, failures: 0, error: '', directory }, pem }
  } catch (err) {
    stop.throwIfAborted()
    const { reason: cause, retryAfterMs } = err instanceof CertificateRefusal ? err : new CertificateRefusal('')
    const failure = { directory, error: messageOf(err), nowMs: clock.nowMs(), cause, retryAfterMs }
    const status = statusAfterFailure(host, secret?.certificate, {
      ...failure,
      settings: acmeSettingsFingerprint(view),
    })
    logger.warn('a certificate was refused, will try again', { host, nextTryMs: status.nextTryMs, err })
    // The nodes go on serving the record, so that the user can test the delegation.
    return { status: cause === 'delegation' ? { ...status, ...answer } : status }
  } finally {
    timer.cancel()
  }
}

type ChallengeAnswer = Pick<HttpCertificate, 'challenge' | 'dnsChallenge'>

/**
 * Builds the order for the configured challenge type.
 * @throws CertificateRefusal if the order cannot succeed
 */
function buildOrder(
  view: StoreView,
  { host, secret }: DueOrder,
  present: (answer: ChallengeAnswer) => Promise<void>,
): CertificateOrder {
  const settings = acmeSettings(view.cluster())
  const isSameAuthority =
    secret?.certificate !== undefined && !isFromOtherDirectory(secret.certificate, settings.directory)
  const order = {
    host,
    profile: settings.profile || undefined,
    replaces: (isSameAuthority && secretText(secret)) || undefined,
  }
  switch (challengeMethodOf(host, settings)) {
    case 'http-01':
      return order
    case 'tls-alpn-01':
      return { ...order, presentTlsAlpn: challenge => present({ challenge }) }
    case 'provider':
      return { ...order, dnsProvider: dnsProviderOf(view, settings) }
    case 'delegation': {
      const owner = dnsPortOwner(view)
      if (owner !== undefined)
        throw new CertificateRefusal(`service ${owner} publishes port 53, which the nodes need for DNS-01`, 'dns-port')
      return { ...order, presentDns: dnsChallenge => present({ dnsChallenge }) }
    }
  }
}

/**
 * ACME challenge method. DNS-01 records are served by the ingress nodes (`delegation`) or set by lego (`provider`).
 * HTTP-01 is the default: TLS-ALPN-01 adds a proxy stage to all HTTPS traffic, and DNS-01 needs a record or an account.
 */
type ChallengeMethod = 'http-01' | 'tls-alpn-01' | 'delegation' | 'provider'

function challengeMethodOf(host: string, { challenge, dnsProvider }: AcmeSettings): ChallengeMethod {
  if (challenge !== 'dns-01' && !isWildcard(host)) return challenge
  return dnsProvider === '' ? 'delegation' : 'provider'
}

/** A fingerprint that changes with any setting that orders depend on. Contains nothing confidential. */
export function acmeSettingsFingerprint(view: StoreView): string {
  const settings = acmeSettings(view.cluster())
  const secrets = [settings.eabSecret, settings.dnsSecret].map(name => view.findByName('secret', name))
  return [JSON.stringify(settings), ...secrets.map(secret => secret?.meta?.version), dnsPortOwner(view)].join(' ')
}

/** The ACME external account binding. Undefined if its secret is missing, which is fine for a registered account. */
function externalAccountBinding(view: StoreView, { eabKid, eabSecret }: AcmeSettings): AcmeAccount['binding'] {
  const hmacKey = decodeTextFile(view.findByName('secret', eabSecret)?.spec?.data).trim()
  return eabKid === '' || hmacKey === '' ? undefined : { kid: eabKid, hmacKey }
}

/**
 * The configured DNS provider with its credentials.
 * @throws CertificateRefusal if the credentials are missing or invalid
 */
function dnsProviderOf(view: StoreView, { dnsProvider, dnsSecret, dnsResolvers }: AcmeSettings): DnsProvider {
  const file = view.findByName('secret', dnsSecret)?.spec?.data ?? new Uint8Array()
  const variables = file.length === 0 ? 'it does not exist, or has no data' : readDnsCredentials(dnsProvider, file)
  if (typeof variables === 'string') throw new CertificateRefusal(`secret ${dnsSecret}: ${variables}`, 'provider')
  return { name: dnsProvider, variables, resolvers: dnsResolvers }
}

/** The name of the service that publishes port 53 through the routing mesh, if any. */
function dnsPortOwner(view: StoreView): string | undefined {
  const owner = view
    .list('service')
    .find(({ spec }) =>
      spec?.endpoint?.ports.some(
        ({ publishedPort, publishMode }) => publishedPort === DNS_PORT && publishMode !== 'host',
      ),
    )
  return owner?.spec?.annotations?.name
}

export function secretText(secret: Secret | undefined): string {
  return Buffer.from(secret?.spec?.data ?? []).toString()
}
