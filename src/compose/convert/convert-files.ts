import type { ConfigReference, ConfigSpec, SecretReference, SecretSpec } from '../../api/engine/swarm-json.ts'
import { isLiteralAddress, literalAddress, secretNamedBy } from '../../api/engine/secret-address.ts'
import { variableTarget } from '../../api/swarm/secret-variables.ts'
import { encodingWarning } from '../../base/text/decode-text.ts'
import type { ConfigModel, SecretModel } from '../model.ts'
import { isGitCrypt } from '../git-crypt.ts'
import type { FileReferenceModel } from '../model-parts.ts'
import { secretVariablesIn, type ServiceModel } from '../model-service.ts'
import { decryptedLabel } from './decrypted-fields.ts'
import { faultAt, keyText, nameOf, placeText, withNamespace, type Scope } from './scope.ts'

const GIT_CRYPT_WARNING =
  'is encrypted by git-crypt, and is sent as ciphertext; unlock the repository, or encrypt it with sops'

const MODE_DEFAULT = 0o444
type Kind = 'secrets' | 'configs'

/** Secrets that the stack creates, in the order of the file. */
export function convertSecrets(scope: Scope): readonly SecretSpec[] {
  return nonExternal(scope, 'secrets').map(([key, secret]: [string, SecretModel]) => ({
    Name: nameOf(scope, key, secret),
    Labels: withNamespace(scope, { ...secret.labels, ...decryptedLabel(scope.model, 'secrets', key) }),
    ...(secret.driver === undefined
      ? { Data: base64(secret.data) }
      : { Driver: { Name: secret.driver, Options: secret.driver_opts } }),
    ...templating(secret),
  }))
}

export function convertConfigs(scope: Scope): readonly ConfigSpec[] {
  return nonExternal(scope, 'configs').map(([key, config]: [string, ConfigModel]) => ({
    Name: nameOf(scope, key, config),
    Labels: withNamespace(scope, { ...config.labels, ...decryptedLabel(scope.model, 'configs', key) }),
    Data: base64(config.data),
    ...templating(config),
  }))
}

export function fileWarnings(scope: Scope): readonly string[] {
  return (['secrets', 'configs'] as const).flatMap(kind =>
    nonExternal(scope, kind).flatMap(([key, { data }]) => {
      const [warning, path] = [data && (isGitCrypt(data) ? GIT_CRYPT_WARNING : encodingWarning(data)), [kind, key]]
      return warning === undefined ? [] : [`${placeText(scope.model, path)}${keyText(path)}: ${warning}`]
    }),
  )
}

function nonExternal(scope: Scope, kind: Kind): readonly [string, SecretModel | ConfigModel][] {
  return Object.entries<SecretModel | ConfigModel>(scope.model[kind]).filter(([, each]) => each.external !== true)
}

function base64(data: Uint8Array | undefined): string {
  return Buffer.from(data ?? new Uint8Array()).toString('base64')
}

function templating({ template_driver: driver }: SecretModel | ConfigModel): {
  readonly Templating?: { Name: string }
} {
  return driver === undefined || driver === '' ? {} : { Templating: { Name: driver } }
}

/** A service's secret references, sorted by name so that reordering the file changes nothing. */
export function secretReferences(
  scope: Scope,
  name: string,
  service: ServiceModel,
): readonly SecretReference[] | undefined {
  const references = (service.secrets ?? [])
    .map((reference, at) => resolve(scope, ['services', name, 'secrets', at], 'secrets', reference))
    .map(({ fullName, File }) => ({ SecretName: fullName, File }))
    .sort((a, b) => compare(a.SecretName, b.SecretName))
  const all = [...references, ...variableReferences(scope, name, service)]
  return all.length === 0 ? undefined : all
}

/** A variable `secret://NAME` names a secret of the file, or else one of the cluster. */
function variableReferences(scope: Scope, name: string, service: ServiceModel): readonly SecretReference[] {
  const { secrets } = scope.model
  return secretVariablesIn(service).map(({ variable, source }) => {
    if (!scope.isShoal)
      throw faultAt(
        scope,
        ['services', name, 'environment', variable],
        `Docker's managers have no secret variables; for the text itself, write ${literalAddress(source)}`,
      )
    const SecretName = Object.hasOwn(secrets, source) ? nameOf(scope, source, secrets[source]) : source
    return { SecretName, File: variableTarget(variable) }
  })
}

/** Warns where `secret://NAME` stays text, as after `${PASSWORD}` in a URL or a command. */
export function plainAddressWarnings({ model }: Scope): readonly string[] {
  return Object.entries(model.services).flatMap(([name, service]) => {
    const { environment = {}, command, entrypoint, healthcheck, post_start, pre_stop } = service
    const others = Object.values(environment).filter(value => !secretNamedBy(value) && !isLiteralAddress(value ?? ''))
    return Object.entries({ environment: others, command, entrypoint, healthcheck, post_start, pre_stop })
      .filter(([, value]) => /\bsecret:\/\//.test(JSON.stringify(value ?? '')))
      .map(([key]) => ['services', name, key])
      .map(
        path =>
          `${placeText(model, path)}${keyText(path)}: secret://… stays plain text here; ` +
          "it names a secret only as the whole value of a service's variable",
      )
  })
}

/** A config that is used as a credential spec goes to the runtime, not into the container's file system. */
export function configReferences(
  scope: Scope,
  name: string,
  service: ServiceModel,
): readonly ConfigReference[] | undefined {
  const credential = service.credential_spec?.config
  const references = [
    ...(service.configs ?? [])
      .map((reference, at) => resolve(scope, ['services', name, 'configs', at], 'configs', reference))
      .map(({ fullName, File }): ConfigReference => ({ ConfigName: fullName, File })),
    ...(credential === undefined
      ? []
      : [
          {
            ConfigName: resolve(scope, ['services', name, 'credential_spec', 'config'], 'configs', {
              source: credential,
            }).fullName,
            Runtime: {},
          },
        ]),
  ].sort((a, b) => compare(a.ConfigName ?? '', b.ConfigName ?? ''))
  return references.length === 0 ? undefined : references
}

function resolve(
  scope: Scope,
  path: readonly (string | number)[],
  kind: Kind,
  { source = '', target, uid, gid, mode }: FileReferenceModel,
): { readonly fullName: string; readonly File: NonNullable<SecretReference['File']> } {
  const definition = Object.hasOwn(scope.model[kind], source) ? scope.model[kind][source] : undefined
  if (definition === undefined)
    throw faultAt(scope, path, `undefined ${kind.slice(0, -1)} "${source}"; name it under the top-level "${kind}"`)
  return {
    fullName: nameOf(scope, source, definition),
    File: { Name: target || source, UID: uid ?? '0', GID: gid ?? '0', Mode: mode ?? MODE_DEFAULT },
  }
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}
