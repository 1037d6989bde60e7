import type { HttpCertificate, Secret } from '../../src/api/generated/objects.ts'
import { acmeSettings, type AcmeSettings } from '../../src/api/swarm/http/acme-settings.ts'
import { isWildcard, wildcardOver } from '../../src/api/swarm/http/certificate-names.ts'
import { refusalCauseOf, refusalRemedy } from '../../src/api/swarm/http/remedies.ts'
import {
  coversNames,
  isExpiringSoon,
  isNotYetValid,
  type Validity,
} from '../../src/api/swarm/http/certificate-status.ts'
import { hasHttpIngress } from '../../src/api/swarm/http/ingress-settings.ts'
import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { safeError, sentence, troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { timeText } from '../../src/api/swarm/volume/volume-state.ts'
import type { RefusalCause } from '../../src/base/certificate-authority.ts'
import { serverCertificateValidity } from '../../src/ca/server-certificate.ts'
import { MINUTE_MS, SECOND_MS, repeatIfOpen, type Finding, type DetectionContext } from './finding.ts'

/**
 * Number of failed ACME orders (about 40 s) before a trouble is reported. The first failures are often due to DNS
 * records that were only just created.
 */
const FAILURES_MIN = 3
/** Grace period for issuing a certificate. An ACME order takes seconds, or minutes with a DNS provider. */
const ISSUANCE_GRACE_MS = 5 * MINUTE_MS
/** Causes of ACME failures that affect all host names alike, and are therefore reported once. */
const CLUSTER_WIDE_CAUSES: readonly RefusalCause[] = [
  'unreachable',
  'directory',
  'email',
  'binding',
  'profile',
  'provider',
  'limit',
]
/** Remaining fraction of a certificate's lifetime at which the trouble is critical. Renewal is due much earlier. */
const CRITICAL_LIFETIME_FRACTION = 1 / 20

/** Finds ingress certificates that cannot be issued or renewed, or that expire soon. */
export class CertificateFinder {
  readonly #routes: ServiceRoutes
  readonly #validities = new WeakMap<Secret, Validity | undefined>()

  constructor(routes: ServiceRoutes) {
    this.#routes = routes
  }

  find(context: DetectionContext): readonly Finding[] {
    const { view } = context
    const cluster = view.cluster()
    if (!hasHttpIngress(cluster)) return []
    const [hosts, secrets] = [new Set<string>(), new Set<string>()]
    for (const { host, tls } of this.#routes.allServed(view.list('service'), cluster))
      if (tls === 'auto') hosts.add(host)
      else if (tls !== 'off') secrets.add(tls.secret)
    return [
      ...acmeFindings(context, hosts, acmeSettings(cluster)),
      ...[...secrets].flatMap(name => this.#userCertificateFindings(context, view.findByName('secret', name))),
    ]
  }

  /**
   * Checks the validity period of a user-supplied certificate. The finding names the secret, because viewers may see
   * the names of secrets but not the host names of routes.
   */
  #userCertificateFindings({ nowMs }: DetectionContext, secret: Secret | undefined): readonly Finding[] {
    if (secret?.spec === undefined) return []
    if (!this.#validities.has(secret))
      this.#validities.set(secret, serverCertificateValidity(Buffer.from(secret.spec.data).toString('latin1')))
    const validity = this.#validities.get(secret)
    const isEarly = validity !== undefined && isNotYetValid(validity, nowMs)
    if (validity === undefined || !(isEarly || isExpiringSoon(validity, nowMs))) return []
    const name = secret.spec.annotations?.name ?? ''
    const hasEnded = validity.notAfterMs <= nowMs
    const state = isEarly ? 'is not valid yet' : hasEnded ? 'has expired' : 'expires soon'
    return [
      {
        kind: 'certificate',
        key: `secret:${name}`,
        subject: { type: 'secret', id: secret.id, name },
        holdMs: 0,
        isCritical: hasEnded || isEarly,
        title: `The certificate in the secret ${name} ${state}`,
        cause: isEarly
          ? `It is valid from ${timeText(validity.notBeforeMs)}.`
          : `It is valid until ${timeText(validity.notAfterMs)}, and Shoal does not renew it.`,
        remedy: `Put a new one into the secret: "shoal secret update ${name} FILE".`,
      },
    ]
  }
}

function acmeFindings(context: DetectionContext, hosts: ReadonlySet<string>, acme: AcmeSettings): readonly Finding[] {
  if (hosts.size === 0) return []
  const statuses = context.view.list('secret').flatMap(({ certificate }) => certificate ?? [])
  const byHost = new Map(statuses.map(status => [status.host, status]))
  const firstTroubleIdByCause = new Map<string, string>()
  return [...hosts].sort().flatMap(host => {
    const status = byHost.get(host)
    if (!isWildcard(host) && coversNames(byHost.get(wildcardOver(host)), context.nowMs)) return []
    const failing = status === undefined ? [] : failedOrderFindings(context, status, acme)
    const isMissing = failing.length === 0 && !status?.notAfterMs
    const found = isMissing ? [missingCertificate(host, acme)] : failing
    const cause = isMissing ? 'missing' : status && refusalCauseOf(status)
    if (found.length === 0 || cause === undefined || (cause !== 'missing' && !CLUSTER_WIDE_CAUSES.includes(cause)))
      return found
    const first = firstTroubleIdByCause.get(cause) ?? troubleId('certificate', host)
    firstTroubleIdByCause.set(cause, first)
    return found.map(each => ({ ...each, causedBy: [first], effect: 'Also affected' }))
  })
}

/** The finding for a host that has no certificate yet, while too few orders have failed to name a cause. */
function missingCertificate(host: string, { directory }: AcmeSettings): Finding {
  const base = {
    kind: 'certificate',
    key: host,
    subject: { type: 'host', id: '', name: host },
    holdMs: 0,
    title: `${host} has no certificate`,
  } as const
  if (directory !== '')
    return {
      ...base,
      graceMs: ISSUANCE_GRACE_MS,
      cause: 'Its order has not succeeded yet.',
      remedy: `See "shoal ingress inspect ${host}".`,
    }
  return {
    ...base,
    graceMs: 30 * SECOND_MS,
    // The trouble is listed after `graceMs`, but raises an alert only after `tellAfterMs`.
    tellAfterMs: ISSUANCE_GRACE_MS,
    cause: 'The cluster has no certificate authority to order one from.',
    remedy:
      'Set one: "shoal swarm update --acme-directory letsencrypt". Or give the service the label shoal.http.tls=off.',
  }
}

function failedOrderFindings(
  context: DetectionContext,
  status: HttpCertificate,
  acme: AcmeSettings,
): readonly Finding[] {
  const { host, failures, notBeforeMs, notAfterMs } = status
  const [cause, leftMs] = [refusalCauseOf(status), notAfterMs - context.nowMs]
  const isNearExpiry = notAfterMs > 0 && leftMs < (notAfterMs - notBeforeMs) * CRITICAL_LIFETIME_FRACTION
  // Changing the ACME settings resets the failure count, so an open trouble is kept even below the threshold.
  if (failures < FAILURES_MIN && cause !== 'limit' && !isNearExpiry)
    return failures === 0 ? [] : repeatIfOpen(context, troubleId('certificate', host))
  const end = notAfterMs === 0 ? '' : `The present one ${leftMs > 0 ? 'ends' : 'ended'} at ${timeText(notAfterMs)}.`
  const [why, remedy] =
    acme.directory === ''
      ? ['The cluster has no authority.', 'Set one: "shoal swarm update --acme-directory letsencrypt".']
      : [
          // The output of a provider's program may quote its credentials.
          cause === 'provider' ? 'The DNS provider has failed.' : safeError(status.error || 'no order has succeeded'),
          `${sentence(refusalRemedy(cause, host, acme))} See "shoal ingress inspect ${host}".`,
        ]
  return [
    {
      kind: 'certificate',
      key: host,
      subject: { type: 'host', id: '', name: host },
      // A re-added route starts with its old certificate, so allow time for the immediate renewal.
      graceMs: failures === 0 ? 60 * SECOND_MS : 0,
      holdMs: 0,
      isCritical: leftMs <= 0 || isNearExpiry,
      title: `The certificate of ${host} cannot be ${notAfterMs === 0 ? 'issued' : 'renewed'}`,
      figure: isNearExpiry ? (leftMs > 0 ? 'it expires soon' : 'it has expired') : undefined,
      cause: `${why} ${end}`,
      remedy,
    },
  ]
}
