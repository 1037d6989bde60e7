import type { Secret, Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { certificateSecretName } from '../../api/swarm/http/certificate-names.ts'
import type { ServiceSummary } from './overview.ts'

/**
 * Name prefixes of the secrets that Shoal manages, such as `shoal.backups`, `shoal.acme-account` and
 * `certificate.shop.example.com`.
 */
const MANAGED_PREFIXES = ['shoal.', certificateSecretName('')]

/** A service that mounts a secret or config. */
export interface Consumer {
  readonly id: string
  readonly name: string
  /** The service mounts an older version than the current one. */
  readonly isOutdated: boolean
}

/** The services that mount any version of a secret or config, sorted by name. */
export function consumersOf(
  kind: 'secret' | 'config',
  { ID, Spec }: Secret,
  all: readonly Service[],
): readonly Consumer[] {
  return all
    .flatMap(({ ID: id = '', Spec: spec }) => {
      const { Secrets, Configs } = spec?.TaskTemplate?.ContainerSpec ?? {}
      const references =
        kind === 'secret'
          ? Secrets?.map(({ SecretName, SecretID }) => ({ name: SecretName, id: SecretID }))
          : Configs?.map(({ ConfigName, ConfigID }) => ({ name: ConfigName, id: ConfigID }))
      const matching = references?.filter(({ name }) => name === Spec?.Name) ?? []
      return matching.length === 0
        ? []
        : { id, name: spec?.Name ?? id, isOutdated: matching.some(each => each.id !== ID) }
    })
    .sort((one, other) => one.name.localeCompare(other.name))
}

/** Whether Shoal manages the secret. Replacing its value would break certificates or make backups unreadable. */
export function isManaged({ Spec }: Secret): boolean {
  return MANAGED_PREFIXES.some(prefix => Spec?.Name?.startsWith(prefix))
}

/**
 * Whether an update would rerun the service: a job or scheduled service (`hasRuns`), or a completed migration. A
 * rotation skips these.
 */
export function wouldRunAgain(summary: ServiceSummary | undefined): boolean {
  return summary !== undefined && (summary.service.hasRuns === true || summary.completed > 0)
}

/** The spec with this version of the secret in place of any other. */
export function withSecretVersion(spec: ServiceSpec, { ID, Spec }: Secret): ServiceSpec {
  const container = spec.TaskTemplate?.ContainerSpec
  const Secrets = container?.Secrets?.map(each => (each.SecretName === Spec?.Name ? { ...each, SecretID: ID } : each))
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { ...container, Secrets } } }
}

/** A text as the `Data` of a secret: UTF-8 in base64. */
export function encodeData(text: string): string {
  return btoa(Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join(''))
}

export function decodeData(data: string): string {
  return new TextDecoder().decode(Uint8Array.from(atob(data), character => character.charCodeAt(0)))
}
