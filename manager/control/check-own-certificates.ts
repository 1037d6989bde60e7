import { validityFault, type Validity } from '../../src/api/swarm/http/certificate-status.ts'
import { dashboardOf, dashboardRoutes } from '../../src/api/swarm/http/dashboard-route.ts'
import type { HttpRoute } from '../../src/api/swarm/http/http-route.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { SecretSpec } from '../../src/api/generated/specs.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { serverCertificateFault, serverCertificateValidity } from '../../src/ca/server-certificate.ts'
import type { StoreView } from '../store/object-store.ts'

/** Why a user-supplied certificate (a TLS secret) of these routes is unusable. Undefined if all are usable. */
export function ownCertificateFault(view: StoreView, routes: readonly HttpRoute[]): string | undefined {
  for (const [name, hosts] of hostsOfSecrets(routes)) {
    const fault = faultOf(view.findByName('secret', name)?.spec, hosts)
    if (fault !== undefined) return `secret ${name} cannot serve as certificate: ${fault}`
  }
  return undefined
}

/** Warns about the routes' TLS secrets whose certificates have expired or are not valid yet. */
export function ownCertificateWarnings(
  view: StoreView,
  routes: readonly HttpRoute[],
  nowMs: number,
): readonly string[] {
  return [...hostsOfSecrets(routes).keys()].flatMap(name => {
    const validity = validityOf(view.findByName('secret', name)?.spec)
    const fault = validity && validityFault(validity, nowMs)
    return fault === undefined ? [] : [`the certificate in secret ${name} ${fault}, so clients refuse it`]
  })
}

/**
 * Checks a secret whose data has changed.
 * @param before the secret before the change
 * @throws ShoalError `invalid-spec` when a route uses it as its certificate and the new data is unsuitable
 */
export function checkNewCertificate(
  view: StoreView,
  secretName: string,
  before: SecretSpec | undefined,
  nowMs: number,
): void {
  const spec = view.findByName('secret', secretName)?.spec
  const routes = new ServiceRoutes()
  const users = [
    ['the dashboard', dashboardRoutes(dashboardOf(view.cluster()))] as const,
    ...view
      .list('service')
      .map(service => [`service ${service.spec?.annotations?.name ?? ''}`, routes.of(service)] as const),
  ]
  for (const [user, itsRoutes] of users) {
    const hosts = hostsOfSecrets(itsRoutes).get(secretName.toLowerCase())
    const fault = hosts === undefined ? undefined : (faultOf(spec, hosts) ?? replacementFault(before, spec, nowMs))
    if (fault !== undefined) throw invalidSpec(`${user} has this secret as its certificate: ${fault}`)
  }
}

function faultOf(spec: SecretSpec | undefined, hosts: readonly string[]): string | undefined {
  if (spec?.driver !== undefined) return 'its data comes from a plugin; create it from a file'
  return serverCertificateFault(Buffer.from(spec?.data ?? []).toString(), hosts)
}

function replacementFault(
  before: SecretSpec | undefined,
  next: SecretSpec | undefined,
  nowMs: number,
): string | undefined {
  const [present, wanted] = [validityOf(before), validityOf(next)]
  if (present === undefined || wanted === undefined || validityFault(present, nowMs) !== undefined) return undefined
  const fault = validityFault(wanted, nowMs)
  return fault && `the new certificate ${fault}, and would replace a valid one`
}

function validityOf(spec: SecretSpec | undefined): Validity | undefined {
  return serverCertificateValidity(Buffer.from(spec?.data ?? []).toString())
}

function hostsOfSecrets(routes: readonly HttpRoute[]): ReadonlyMap<string, readonly string[]> {
  const found = new Map<string, string[]>()
  for (const { host, tls } of routes)
    if (typeof tls === 'object') {
      const name = tls.secret.toLowerCase()
      found.set(name, [...(found.get(name) ?? []), host])
    }
  return found
}
