import type { HttpCertificate } from '../../../api/generated/objects.ts'
import type { AcmeSettings } from '../../../api/swarm/http/acme-settings.ts'
import { certificateSecretName, wildcardOver } from '../../../api/swarm/http/certificate-names.ts'
import { refusalCauseOf, refusalRemedy } from '../../../api/swarm/http/remedies.ts'
import {
  coversNames,
  isExpiringSoon,
  isNotYetValid,
  newOrderLimit,
  renewalTimeMs,
} from '../../../api/swarm/http/certificate-status.ts'
import type { HttpRoute } from '../../../api/swarm/http/http-route.ts'
import type { RefusalCause } from '../../../base/certificate-authority.ts'
import { timeText } from '../../../http/convert/json-value.ts'
import type { CertificateStatusJson, IngressRouteState } from '../model.ts'

/** The cluster and service state that determines whether a route can serve requests. */
export interface RouteFaultInputs {
  readonly isOn: boolean
  readonly acme: AcmeSettings
  readonly nowMs: number
  /** ACME certificates by host name. */
  readonly certificates: ReadonlyMap<string, HttpCertificate>
  /** All secrets by lower-case name. The value has the validity period if the secret is a certificate. */
  readonly own: ReadonlyMap<string, HttpCertificate | undefined>
  readonly service: string
  readonly runningTasks: number
  /** Explanation, if another service owns this route or determines the certificate of its host. */
  readonly conflict: string | undefined
  /** Explanation, if the route is being moved between two services and the other service serves it now. */
  readonly standby: string | undefined
}

export interface RouteFault {
  readonly state: Exclude<IngressRouteState, 'ready'>
  readonly message: string
  readonly remedy: string
  /** Only a warning: the route still serves requests. */
  readonly isHint?: boolean
}

/** The first reason why a route cannot serve requests, if any. */
export function routeFault(route: HttpRoute, state: RouteFaultInputs): RouteFault | undefined {
  const { isOn, conflict, standby, runningTasks, service } = state
  const { tls } = route
  if (!isOn) return { state: 'off', message: 'the HTTP ingress is off', remedy: '' }
  if (conflict !== undefined)
    return {
      state: 'conflict',
      message: `service ${service}: ${conflict}`,
      remedy: `change the labels as the message says: shoal service update --label-add NAME=VALUE ${service}`,
    }
  if (standby !== undefined)
    return {
      state: 'standby',
      isHint: true,
      message: `service ${service}: ${standby}`,
      remedy: 'remove the old service, or its labels, once the new one serves',
    }
  if (runningTasks === 0)
    return {
      state: 'no task',
      message: `service ${service} has no running task`,
      remedy: `see "shoal service ps ${service}", and "shoal task why ${service}" for a task that waits`,
    }
  if (tls === 'auto') return acmeCertificateFault(route.host, state)
  return tls === 'off' ? undefined : userCertificateFault(route.host, tls.secret, state)
}

function userCertificateFault(host: string, secret: string, { own, nowMs }: RouteFaultInputs): RouteFault | undefined {
  if (!own.has(secret.toLowerCase()))
    return {
      state: 'no secret',
      message: `the secret ${secret} with the certificate of ${host} does not exist`,
      remedy: `create it from a file with the certificate, its chain and its key: shoal secret create ${secret} FILE`,
    }
  const { notBeforeMs, notAfterMs } = own.get(secret.toLowerCase()) ?? { notBeforeMs: 0, notAfterMs: Infinity }
  if (isNotYetValid({ notBeforeMs, notAfterMs }, nowMs))
    return {
      state: 'not yet valid',
      message: `the certificate in the secret ${secret} is not valid before ${timeText(notBeforeMs)}`,
      remedy: `shoal secret update ${secret} FILE, with one that is valid now`,
    }
  const leftMs = notAfterMs - nowMs
  if (!isExpiringSoon({ notBeforeMs, notAfterMs }, nowMs)) return undefined
  return {
    state: 'expired',
    isHint: leftMs > 0,
    message: `the certificate in the secret ${secret} ${leftMs > 0 ? 'ends' : 'ended'} at ${timeText(notAfterMs)}`,
    remedy: `shoal secret update ${secret} FILE, with a new one`,
  }
}

type CertificateFaultInputs = Pick<RouteFaultInputs, 'acme' | 'certificates' | 'own' | 'nowMs'>

const RATE_LIMITED_TEXT = 'waits for a rate limit of the authority'
/** Causes of a failed order that are technical failures, not refusals by the CA. */
const NON_REFUSAL_CAUSES: readonly RefusalCause[] = ['unreachable', 'directory', 'dns-port', 'provider', 'propagation']

/** Why a host with `tls=auto` has no certificate, or will not get its next one. */
export function acmeCertificateFault(host: string, state: CertificateFaultInputs): RouteFault | undefined {
  const { acme, certificates, nowMs } = state
  const authority = acme.directory
  const wildcard = certificates.get(wildcardOver(host))
  const own = certificates.get(host)
  // A wildcard certificate covers this host. Its failures are reported for the wildcard's route.
  if (wildcard !== own && coversNames(wildcard, nowMs)) return undefined
  const endMs = Math.max(own?.notAfterMs ?? 0, own?.notAfterMs ? 0 : (wildcard?.notAfterMs ?? 0))
  const failed = own !== undefined && own.failures > 0 ? own : undefined
  if (failed !== undefined && failed.nextTryMs > nowMs) return failedOrderFault(failed, endMs, state)
  if (endMs > nowMs)
    return failed === undefined || authority === '' ? undefined : retryInProgressFault(host, endMs, nowMs)
  if (authority === '')
    return {
      state: 'no certificate',
      message: `${host} has no certificate, and the cluster no authority to order one from`,
      remedy:
        'set one with "shoal swarm update --acme-directory letsencrypt", or give the service the label ' +
        'shoal.http.tls=off or shoal.http.tls=secret:NAME',
    }
  const limit = endMs === 0 ? newOrderLimit(certificates.values(), authority, nowMs) : undefined
  if (limit !== undefined)
    return {
      state: 'limited',
      message: `${host} ${RATE_LIMITED_TEXT}: ${limit.error}; next try at ${timeText(limit.untilMs)}`,
      remedy: refusalRemedy('limit', host, acme),
    }
  if (failed !== undefined) return retryInProgressFault(host, endMs, nowMs)
  return {
    state: endMs === 0 ? 'ordering' : 'expired',
    message: `the certificate of ${host} ${endMs === 0 ? 'is being ordered' : 'has expired'}`,
    remedy: 'wait a few seconds, and check again',
  }
}

export function certificateToJson(certificate: HttpCertificate, nowMs: number): CertificateStatusJson {
  const { host, notBeforeMs, notAfterMs, failures, error, nextTryMs, cause } = certificate
  return {
    Host: host,
    ...(notAfterMs === 0 ? {} : { NotBefore: timeText(notBeforeMs), NotAfter: timeText(notAfterMs) }),
    ...(notAfterMs === 0 || failures > 0 ? {} : { RenewAt: timeText(Math.round(renewalTimeMs(certificate))) }),
    Failures: failures,
    Error: error,
    ...(cause === undefined ? {} : { Cause: cause }),
    ...(nextTryMs <= nowMs ? {} : { NextTry: timeText(nextTryMs) }),
  }
}

/** The fault shown while a failed order is retried. Omits the last error, since the user may have fixed the cause. */
function retryInProgressFault(host: string, endMs: number, nowMs: number): RouteFault {
  const isValid = endMs > nowMs
  return {
    state: endMs === 0 || isValid ? 'ordering' : 'expired',
    isHint: isValid,
    message:
      `a new order of a certificate for ${host} is under way, after one that failed` +
      (endMs === 0 ? '' : `; the present one ${isValid ? 'ends' : 'ended'} at ${timeText(endMs)}`),
    remedy: 'wait for its result; with a DNS provider, that can take minutes',
  }
}

/**
 * The fault shown during the backoff after a failed order.
 * @param endMs expiry of the certificate that the host is served with
 */
function failedOrderFault(status: HttpCertificate, endMs: number, state: CertificateFaultInputs): RouteFault {
  const { host, nextTryMs, notAfterMs } = status
  const cause = refusalCauseOf(status)
  const isValid = endMs > state.nowMs
  const what =
    cause === 'limit'
      ? `${host} ${RATE_LIMITED_TEXT}`
      : cause !== undefined && NON_REFUSAL_CAUSES.includes(cause)
        ? `the order of a certificate for ${host} failed`
        : `the authority refused a certificate for ${host}`
  const { error, remedy } = explainFailure(status, cause, state)
  const canRestart = notAfterMs === 0 && cause !== 'limit'
  return {
    state: cause === 'limit' ? 'limited' : 'refused',
    isHint: isValid,
    message:
      `${what}: ${error}; next try at ${timeText(nextTryMs)}` +
      (isValid ? `, the present one ends at ${timeText(endMs)}` : ''),
    remedy: remedy + (canRestart ? `; to try again at once: shoal secret rm ${certificateSecretName(host)}` : ''),
  }
}

function explainFailure(
  { host, error }: HttpCertificate,
  cause: RefusalCause | undefined,
  { acme, own }: CertificateFaultInputs,
): { readonly error: string; readonly remedy: string } {
  const { eabSecret } = acme
  if (cause === 'binding' && eabSecret !== '' && !own.has(eabSecret.toLowerCase()))
    return {
      error: `the secret ${eabSecret} of --acme-eab-secret does not exist`,
      remedy: `create it from a file with the authority's HMAC key: shoal secret create ${eabSecret} FILE`,
    }
  return { error, remedy: refusalRemedy(cause, host, acme) }
}
