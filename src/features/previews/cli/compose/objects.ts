import { withPreviewMark } from '../../../../api/swarm/labels/preview.ts'
import { isPredefinedNetwork } from '../../../../api/swarm/predefined-networks.ts'
import type { Named } from '../../../../compose/model-parts.ts'
import { secretVariablesIn, type ServiceModel } from '../../../../compose/model-service.ts'
import type { ConfigModel, KeyPath, NetworkModel, SecretModel, VolumeModel } from '../../../../compose/model.ts'
import { mapValues, omit, type PreviewRewriteContext } from './context.ts'
import { withoutBackupLabels } from './labels.ts'

type ComposeSection = 'networks' | 'volumes' | 'secrets' | 'configs'
/** The keys that say where the data of a secret or config comes from. */
const DATA_SOURCE_KEYS = ['external', 'file', 'environment', 'content', 'driver', 'x-command'] as const
const NON_SECRET_SUFFIX = /\.(?:example|sample|preview|[cm]?[jt]s|php|py|rb|sh|html|sql)$/i

/** Whether the override file declares or names this external object, so that the preview may share it. */
export function isSharedWithProduction(context: PreviewRewriteContext, kind: ComposeSection, key: string): boolean {
  const definition = context.model[kind][key]
  if (definition?.external !== true) return false
  if (context.isOverridden([kind, key, 'external'])) return true
  return definition.name !== undefined && context.isOverridden([kind, key, 'name'])
}

export function previewNetworks(context: PreviewRewriteContext): Named<NetworkModel> {
  return mapValues(context.model.networks, (network, key) => {
    if (isSharedWithProduction(context, 'networks', key)) return noteShared(context, 'network', key, network)
    const { external, name = key, driver = 'overlay' } = network
    if (external === true && isPredefinedNetwork(name))
      context.addError(
        ['networks', key],
        `production is on this network too; ${sharingHint(context)}, or take the services off it`,
      )
    const isPlain = ['', 'overlay', 'bridge'].includes(driver)
    if (external === true || !isPlain) context.noteChange("a new network in place of production's", key)
    if (network.ipam !== undefined) context.noteChange("no fixed addresses, which are production's", key)
    return omit(network, each => ['name', 'external', 'ipam'].includes(each) || (!isPlain && /^driver/.test(each)))
  })
}

/** Replaces the stack's volumes with plain local volumes, which the nodes can delete with the preview. */
export function previewVolumes(context: PreviewRewriteContext): Named<VolumeModel> {
  return mapValues(context.model.volumes, (volume, key): VolumeModel => {
    if (isSharedWithProduction(context, 'volumes', key)) return noteShared(context, 'volume', key, volume)
    const { labels, driver = 'local', driver_opts: options } = volume
    const isInMemory = driver === 'local' && options?.['type'] === 'tmpfs'
    const externalKeys = (['name', 'external', 'driver', 'driver_opts', 'x-cluster-spec'] as const).filter(
      each => volume[each] !== undefined && volume[each] !== false && (each !== 'driver' || driver !== 'local'),
    )
    const named = isInMemory ? undefined : externalKeys.find(each => context.isOverridden(['volumes', key, each]))
    if (named !== undefined)
      context.addError(
        ['volumes', key, named],
        "a preview's volumes are local ones that are deleted with it; for data that stays, create a volume and " +
          'name it with "external: true"',
      )
    if (externalKeys.length > 0 && !isInMemory) context.noteChange("an empty volume in place of production's", key)
    return {
      name: withPreviewMark(`${context.stack}_${key}`, context.plan.id),
      ...(labels && { labels: withoutBackupLabels(context, `volume ${key}`, labels) }),
      ...(isInMemory && { driver_opts: options }),
    }
  })
}

/** Keeps only the secrets in use, and requires the override file to set the source of each. */
export function previewSecrets(context: PreviewRewriteContext): Named<SecretModel> {
  const { services, secrets } = context.model
  const used = Object.values(services).flatMap(service => [
    ...(service.secrets ?? []),
    ...(service.build?.secrets ?? []),
    ...[service, ...(service.pre_start ?? [])].flatMap(secretVariablesIn),
  ])
  for (const [name, service] of Object.entries(services)) {
    refuseClusterSecrets(context, ['services', name], service)
    service.pre_start?.forEach((step, at) => refuseClusterSecrets(context, ['services', name, 'pre_start', at], step))
  }
  const labels = JSON.stringify(
    Object.values(services).map(({ deploy, 'x-shoal-http': http }) => [deploy?.labels, http]),
  )
  const isUsed = (key: string, { name = `${context.plan.of}_${key}` }: SecretModel): boolean =>
    used.some(({ source }) => source === key) || context.isOverridden(['secrets', key]) || isAuthSecret(labels, name)
  const kept = omit(secrets, key => !isUsed(key, secrets[key] ?? {}))
  return mapValues(kept, (secret, key) => isolateSecretOrConfig(context, 'secrets', key, secret, DATA_SOURCE_KEYS))
}

/** A variable that names a secret of the cluster names production's, unless the override file sets that variable. */
function refuseClusterSecrets(
  context: PreviewRewriteContext,
  place: KeyPath,
  owner: Pick<ServiceModel, 'environment'>,
): void {
  for (const { variable, source } of secretVariablesIn(owner)) {
    const path = [...place, 'environment', variable]
    if (Object.hasOwn(context.model.secrets, source)) continue
    if (context.isOverridden(path)) noteShared(context, 'secret', source, owner)
    else
      context.addError(
        path,
        `this is production's secret; give previews their own in ${context.plan.file}, such as ` +
          `"secrets: {${source}: {file: ./${source}.preview}}", or set the variable there`,
      )
  }
}

/** Keeps the configs in use. Those from project files count as code, so the preview gets its own copies. */
export function previewConfigs(context: PreviewRewriteContext): Named<ConfigModel> {
  const { services, configs } = context.model
  const used = Object.values(services).flatMap(service => [
    ...(service.configs ?? []).map(({ source }) => source),
    service.credential_spec?.config,
  ])
  const kept = omit(configs, key => !used.includes(key))
  return mapValues(kept, (config, key) =>
    isolateSecretOrConfig(context, 'configs', key, config, [
      'external',
      'environment',
      ...(looksLikeCredentials(config.file) || config['x-sops'] === true ? DATA_SOURCE_KEYS : []),
    ]),
  )
}

/** Whether a file or folder name suggests credentials rather than code: `.env.production`, `tls.key`, `secrets`. */
export function looksLikeCredentials(path = ''): boolean {
  const name = path.split(/[\\/]/).at(-1) ?? ''
  return (
    /(?:^|\.)(?:env|htpasswd|key|p12|pfx|jks)(?:\.|$)|secret|password|credential/i.test(name) &&
    !NON_SECRET_SUFFIX.test(name)
  )
}

function isAuthSecret(labels: string, name: string): boolean {
  return labels.includes(`auth":"secret:${name}"`)
}

/**
 * Gives the preview its own secret or config, and reports an error if the data would come from production.
 * @param guarded the source keys that are assumed to hold production's values unless overridden
 */
function isolateSecretOrConfig<T extends SecretModel | ConfigModel>(
  context: PreviewRewriteContext,
  kind: 'secrets' | 'configs',
  key: string,
  object: T,
  guarded: readonly string[],
): T {
  const what = kind.slice(0, -1)
  if (isSharedWithProduction(context, kind, key)) return noteShared(context, what, key, object)
  const present = Object.entries(object).flatMap(([each, value]) =>
    guarded.includes(each) && value !== false ? each : [],
  )
  // `x-command` takes precedence over `file` and `environment`.
  const effective = present.includes('x-command') ? ['x-command'] : present
  const source = effective.find(each => !context.isOverridden([kind, key, each]))
  if (source !== undefined)
    context.addError(
      [kind, key, source],
      `this is production's ${what}; give previews their own in ${context.plan.file}, such as ` +
        `"${kind}: {${key}: !override {file: ./${key}.preview}}", or repeat "${source}" there to share it`,
    )
  return omit(object, each => each === 'name')
}

function noteShared<T>(context: PreviewRewriteContext, what: string, key: string, object: T): T {
  context.noteChange(`shared, as ${context.plan.file} says`, `${what} ${key}`)
  return object
}

export function sharingHint({ plan }: PreviewRewriteContext): string {
  return `to allow it, repeat it in ${plan.file}`
}
