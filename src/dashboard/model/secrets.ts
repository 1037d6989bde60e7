import type { Secret, Service } from '../../api/engine/swarm-json.ts'
import { certificateSecretName, wildcardOver } from '../../api/swarm/http/certificate-names.ts'
import { BACKUP_LABEL } from '../../api/swarm/volume/volume-labels.ts'
import type { IngressRoute } from '../../features/ingress/model.ts'

/**
 * Name prefixes of the secrets that Shoal manages, such as `shoal.backups`, `shoal.acme-account` and
 * `certificate.shop.example.com`.
 */
const MANAGED_PREFIXES = ['shoal.', certificateSecretName('')]

/** A service that mounts a secret or config. */
export interface Consumer {
  readonly id: string
  readonly name: string
  /** The service runs with an old value, or would start a task with one. */
  readonly isOutdated: boolean
}

/** The services that mount any version of a secret or config, sorted by name. */
export function consumersOf(
  kind: 'secret' | 'config',
  { Spec, OutdatedServices = [] }: Secret,
  all: readonly Service[],
): readonly Consumer[] {
  return all
    .flatMap(({ ID: id = '', Spec: spec }) => {
      const { Secrets, Configs } = spec?.TaskTemplate?.ContainerSpec ?? {}
      const names = kind === 'secret' ? Secrets?.map(each => each.SecretName) : Configs?.map(each => each.ConfigName)
      const name = spec?.Name ?? id
      return names?.includes(Spec?.Name) === true ? { id, name, isOutdated: OutdatedServices.includes(name) } : []
    })
    .sort((one, other) => one.name.localeCompare(other.name))
}

/** What needs a secret without mounting it: the ingress as a certificate, or volumes for their backups. */
export function otherUsesOf(
  { Spec }: Secret,
  routes: readonly IngressRoute[],
  all: readonly Service[],
): readonly string[] {
  const certificatesOf = ({ TLS, Host }: IngressRoute): readonly string[] =>
    TLS === 'auto' ? [Host, wildcardOver(Host)].map(host => `secret:${certificateSecretName(host)}`) : [TLS]
  const hosts = routes.filter(route => certificatesOf(route).includes(`secret:${Spec?.Name}`)).map(({ Host }) => Host)
  const backedUp = all.filter(service => service.Spec?.Labels?.[BACKUP_LABEL] === Spec?.Name)
  return [
    ...[...new Set(hosts)].map(host => `the ingress, for ${host}`),
    ...backedUp.map(service => `the backups of ${service.Spec?.Name}`),
  ]
}

/** Whether Shoal manages the secret. Replacing its value would break certificates or make backups unreadable. */
export function isManaged({ Spec }: Secret): boolean {
  return MANAGED_PREFIXES.some(prefix => Spec?.Name?.startsWith(prefix))
}

/** A text as the `Data` of a secret: UTF-8 in base64. */
export function encodeData(text: string): string {
  return btoa(Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join(''))
}

export function decodeData(data: string): string {
  return new TextDecoder().decode(Uint8Array.from(atob(data), character => character.charCodeAt(0)))
}
