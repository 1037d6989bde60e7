import { make } from '../../src/api/codec/codec.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import { acmeSettings } from '../../src/api/swarm/http/acme-settings.ts'
import { dashboardOf } from '../../src/api/swarm/http/dashboard-route.ts'
import { secretsOf } from '../../src/api/swarm/http/route-parts.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Secret, Service } from '../../src/api/generated/objects.ts'
import type { ConfigSpec, SecretSpec } from '../../src/api/generated/specs.ts'
import { validateConfigSpec, validateSecretSpec } from '../../src/api/swarm/validate-blob-spec.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { blobIdsOf, blobNameOf, versionsOf, type BlobKind } from '../store/blob-versions.ts'
import type { StoreTx } from '../store/object-store.ts'
import { checkNewUsers } from './check-proxy-load.ts'
import { refuseSecretOfVolume } from './cluster-volume-commands.ts'
import { findObject } from '../store/find-object.ts'
import { updateBlob } from './update-blob.ts'
import { checkNewValue } from './check-secret-variables.ts'

/** Creates a secret. Secrets and configs are names with versioned data; a service uses one version. */
export function createSecret(tx: StoreTx, id: string, spec: SecretSpec): void {
  validateSecretSpec(spec)
  refuseTakenName(tx, 'secret', spec.annotations?.name ?? '')
  tx.create('secret', make('Secret', { id, spec }))
}

export function createConfig(tx: StoreTx, id: string, spec: ConfigSpec): void {
  validateConfigSpec(spec)
  refuseTakenName(tx, 'config', spec.annotations?.name ?? '')
  tx.create('config', make('Config', { id, spec }))
}

/**
 * @param newId id for a new version
 * @returns id of the newest version
 * @throws see updateBlob()
 */
export function updateSecret(tx: StoreTx, request: UpdateObjectRequest, newId: string): string {
  const before = findObject(tx, 'secret', request.id)
  const id = updateBlob(tx, {
    kind: 'secret',
    asked: request.spec?.secret,
    validate: spec => {
      validateSecretSpec(spec)
      checkNewValue(tx, spec)
    },
    request,
    newId,
  })
  checkNewUsers(tx, before, tx.get('secret', id))
  return id
}

export function updateConfig(tx: StoreTx, request: UpdateObjectRequest, newId: string): string {
  return updateBlob(tx, { kind: 'config', asked: request.spec?.config, validate: validateConfigSpec, request, newId })
}

/**
 * Removes all versions of a secret or config, given the id or name of any of them.
 * @throws ShoalError `in-use` (invalid-argument) naming the services
 */
export function removeBlob(tx: StoreTx, kind: BlobKind, ref: string): void {
  const name = blobNameOf(findObject(tx, kind, ref))
  const ids = versionsOf(tx, kind, name).map(blob => blob.id)
  refuseUsed(tx, kind, name, ids)
  if (kind === 'secret') {
    refuseSecretOfVolume(tx, name)
    refuseSecretOfAuthority(tx, name)
    refuseSecretOfDashboard(tx, name)
  }
  for (const id of ids) tx.remove(kind, id)
}

function refuseTakenName(tx: StoreTx, kind: BlobKind, name: string): void {
  if (tx.findByName(kind, name) !== undefined)
    throw new ShoalError('already-exists', 'name-conflict', `${kind} ${name} already exists`)
}

function refuseUsed(tx: StoreTx, kind: BlobKind, name: string, ids: readonly string[]): void {
  const hosts = ids.flatMap(id => (kind === 'secret' ? servedHost(tx.get('secret', id)) : []))
  const names = tx
    .list('service')
    .filter(
      service =>
        blobIdsOf(service.spec?.task, kind).some(id => ids.includes(id)) ||
        (kind === 'secret' && servesWith(service, name, hosts)),
    )
    .map(service => service.spec?.annotations?.name ?? service.id)
  if (names.length === 0) return
  throw new ShoalError(
    'invalid-argument',
    'in-use',
    `${kind} '${name}' is in use by the following service${names.length === 1 ? '' : 's'}: ${names.join(', ')}`,
  )
}

function refuseSecretOfAuthority(tx: StoreTx, name: string): void {
  const { eabSecret, dnsSecret } = acmeSettings(tx.cluster())
  const settings = [
    [eabSecret, '--acme-eab-secret', '--acme-eab-kid ""'],
    [dnsSecret, '--acme-dns-secret', '--acme-dns-provider "" --acme-dns-resolvers ""'],
  ] as const
  for (const [secret, flag, others] of settings)
    if (secret.toLowerCase() === name.toLowerCase())
      throw new ShoalError(
        'invalid-argument',
        'in-use',
        `secret '${name}' is in use by the cluster's ${flag}; name another, or run: ` +
          `shoal swarm update ${flag} "" ${others}`,
      )
}

function refuseSecretOfDashboard(tx: StoreTx, name: string): void {
  const dashboard = dashboardOf(tx.cluster())
  if (dashboard === undefined) return
  const { host, secret } = dashboard
  if (
    secret === ''
      ? servedHost(tx.findByName('secret', name)).includes(host)
      : secret.toLowerCase() === name.toLowerCase()
  )
    throw new ShoalError(
      'invalid-argument',
      'in-use',
      `secret '${name}' is in use as the certificate of the dashboard; first run: shoal swarm update --dashboard ""`,
    )
}

/** Without data the secret only has the authority's refusal: removing it orders the certificate anew. */
function servedHost(secret: Secret | undefined): readonly string[] {
  return secret?.certificate === undefined || secret.spec?.data.length === 0 ? [] : [secret.certificate.host]
}

/** Whether a route of the service needs the secret: as its own certificate, users, or the certificate of its host. */
function servesWith(service: Service, name: string, hosts: readonly string[]): boolean {
  return new ServiceRoutes()
    .of(service)
    .some(
      route =>
        (route.tls === 'auto' && hosts.includes(route.host)) ||
        secretsOf(route).some(secret => secret.toLowerCase() === name.toLowerCase()),
    )
}
