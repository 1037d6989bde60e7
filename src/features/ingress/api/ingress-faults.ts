import type { IngressState } from '../model/ingress-json.ts'
import type { AcmeSettings } from '../../../api/swarm/http/acme-settings.ts'
import { isEndingSoon, isNotYetValid } from '../../../api/swarm/http/certificate-validity.ts'
import type { HttpRoute } from '../../../api/swarm/http/http-route.ts'
import type { HttpCertificate } from '../../../api/generated/objects.ts'
import { certificateFault } from './certificate-faults.ts'
import { timeText } from '../../../http/convert/json-value.ts'

/** What a route needs to answer. */
export interface RouteState {
  readonly isOn: boolean
  readonly acme: AcmeSettings
  readonly nowMs: number
  /** Of the authority, by host. */
  readonly certificates: ReadonlyMap<string, HttpCertificate>
  /** All secrets by name, with the validity of those that are certificates. */
  readonly own: ReadonlyMap<string, HttpCertificate | undefined>
  readonly service: string
  readonly runningTasks: number
  /** Why another service has the route, or the certificate of its host. */
  readonly conflict: string | undefined
  /** Why the other service of a takeover serves it. */
  readonly standby: string | undefined
}

export interface RouteFault {
  readonly state: Exclude<IngressState, 'ready'>
  readonly message: string
  readonly remedy: string
  /** The route answers all the same. */
  readonly isHint?: boolean
}

/** The first reason why a route does not answer. */
export function routeFault(route: HttpRoute, state: RouteState): RouteFault | undefined {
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
  if (tls === 'auto') return certificateFault(route.host, state)
  return tls === 'off' ? undefined : ownCertificateFault(route.host, tls.secret, state)
}

function ownCertificateFault(host: string, secret: string, { own, nowMs }: RouteState): RouteFault | undefined {
  if (!own.has(secret))
    return {
      state: 'no secret',
      message: `the secret ${secret} with the certificate of ${host} does not exist`,
      remedy: `create it from a file with the certificate, its chain and its key: shoal secret create ${secret} FILE`,
    }
  const { notBeforeMs, notAfterMs } = own.get(secret) ?? { notBeforeMs: 0, notAfterMs: Infinity }
  if (isNotYetValid({ notBeforeMs, notAfterMs }, nowMs))
    return {
      state: 'not yet valid',
      message: `the certificate in the secret ${secret} is not valid before ${timeText(notBeforeMs)}`,
      remedy: `shoal secret update ${secret} FILE, with one that is valid now`,
    }
  const leftMs = notAfterMs - nowMs
  if (!isEndingSoon({ notBeforeMs, notAfterMs }, nowMs)) return undefined
  return {
    state: 'expired',
    isHint: leftMs > 0,
    message: `the certificate in the secret ${secret} ${leftMs > 0 ? 'ends' : 'ended'} at ${timeText(notAfterMs)}`,
    remedy: `shoal secret update ${secret} FILE, with a new one`,
  }
}
