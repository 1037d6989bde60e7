import type { Secret, Service } from '../../api/engine/swarm-json.ts'
import { certificateSecretName } from '../../api/swarm/http/certificate-names.ts'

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
