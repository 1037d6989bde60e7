import { make } from '../../../api/codec/codec.ts'
import { acmeSettings } from '../../../api/swarm/http/acme-settings.ts'
import { isOfAnother } from '../../../api/swarm/http/certificate-status.ts'
import type { HttpCertificate } from '../../../api/generated/objects.ts'
import { abortable } from '../../../base/async/abort.ts'
import {
  CertificateRefusal,
  type CertificateAuthority,
  type CertificateOrder,
} from '../../../base/certificate-authority.ts'
import type { Clock } from '../../../base/clock.ts'
import { messageOf } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { afterFailure, type DueOrder } from './certificate-plan.ts'
import { bindingOf, dnsPortOwner, dnsProviderOf, settingsVersion, textOf, validationOf } from './order-settings.ts'

/** Time for all nodes to get what they answer challenges with. */
export const SETTLE_MS = 2_000
const ORDER_MINUTES_MAX = 5
/** Some providers take a quarter of an hour to publish a record. */
const PROVIDER_MINUTES_MAX = 30

export interface OrderParts {
  /** The state in which the order became due. */
  readonly view: StoreView
  readonly keyPem: string
  readonly authority: CertificateAuthority
  readonly clock: Clock
  readonly logger: Logger
  /** Stores a status with the answer to a challenge. */
  readonly keep: (status: HttpCertificate, signal: AbortSignal) => Promise<void>
}

/** Makes one order within its time limit. Returns what to store, also after a failure. */
export async function orderCertificate(
  { view, keyPem, authority, clock, logger, keep }: OrderParts,
  due: DueOrder,
  stop: AbortSignal,
): Promise<{ readonly status: HttpCertificate; readonly pem?: string }> {
  const { host, secret } = due
  const settings = acmeSettings(view.cluster())
  const { directory, email } = settings
  const minutes = validationOf(host, settings) === 'provider' ? PROVIDER_MINUTES_MAX : ORDER_MINUTES_MAX
  const limit = new AbortController()
  const timer = clock.after(minutes * 60_000, () =>
    limit.abort(new CertificateRefusal(`the order did not finish within ${minutes} minutes`, 'unreachable')),
  )
  const signal = AbortSignal.any([stop, limit.signal])
  let answer: ChallengeAnswer = {}
  const present = async (next: ChallengeAnswer): Promise<void> => {
    signal.throwIfAborted()
    answer = next
    await keep({ ...(secret?.certificate ?? make('HttpCertificate', { host })), ...next }, signal)
    await clock.sleep(SETTLE_MS, signal)
  }
  try {
    const account = { directory, email, keyPem, binding: bindingOf(view, settings) }
    const issued = await abortable(authority.order(account, orderOf(view, due, present), signal), signal)
    const { notBeforeMs, notAfterMs, pem } = issued
    logger.info('a certificate was issued', { host, notAfterMs })
    return { status: { host, notBeforeMs, notAfterMs, nextTryMs: 0, failures: 0, error: '', directory }, pem }
  } catch (err) {
    stop.throwIfAborted()
    const { reason: cause, retryAfterMs } = err instanceof CertificateRefusal ? err : new CertificateRefusal('')
    const failure = { directory, error: messageOf(err), nowMs: clock.nowMs(), cause, retryAfterMs }
    const status = afterFailure(host, secret?.certificate, { ...failure, settings: settingsVersion(view) })
    logger.warn('a certificate was refused, will try again', { host, nextTryMs: status.nextTryMs, err })
    // The nodes go on serving the record, so that the user can test the delegation.
    return { status: cause === 'delegation' ? { ...status, ...answer } : status }
  } finally {
    timer.cancel()
  }
}

type ChallengeAnswer = Pick<HttpCertificate, 'challenge' | 'dnsChallenge'>

/** @throws CertificateRefusal for an order that cannot succeed */
function orderOf(
  view: StoreView,
  { host, secret }: DueOrder,
  present: (answer: ChallengeAnswer) => Promise<void>,
): CertificateOrder {
  const settings = acmeSettings(view.cluster())
  const isSameAuthority = secret?.certificate !== undefined && !isOfAnother(secret.certificate, settings.directory)
  const order = {
    host,
    profile: settings.profile || undefined,
    replaces: (isSameAuthority && textOf(secret)) || undefined,
  }
  switch (validationOf(host, settings)) {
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
