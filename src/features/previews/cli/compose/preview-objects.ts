import { isPredefinedNetwork } from '../../../../api/swarm/predefined-networks.ts'
import { withPreviewMark } from '../../../../api/swarm/labels/preview.ts'
import type { Named } from '../../../../compose/model-parts.ts'
import type { ConfigModel, NetworkModel, SecretModel, VolumeModel } from '../../../../compose/model.ts'
import { withoutDataCare } from './preview-labels.ts'
import { mapValues, without, type PreviewScope } from './preview-scope.ts'

type Kind = 'networks' | 'volumes' | 'secrets' | 'configs'
/** The keys that say where the data of a secret or config comes from. */
const SOURCES = ['external', 'file', 'environment', 'content', 'driver', 'x-command'] as const
const PUBLIC = /\.(?:example|sample|preview|[cm]?[jt]s|php|py|rb|sh|html|sql)$/i

/** Whether the file for previews names an existing object, which the preview then uses. */
export function isShared(scope: PreviewScope, kind: Kind, key: string): boolean {
  const definition = scope.model[kind][key]
  if (definition?.external !== true) return false
  if (scope.isNamed([kind, key, 'external'])) return true
  return definition.name !== undefined && scope.isNamed([kind, key, 'name'])
}

export function previewNetworks(scope: PreviewScope): Named<NetworkModel> {
  return mapValues(scope.model.networks, (network, key) => {
    if (isShared(scope, 'networks', key)) return tellShared(scope, 'network', key, network)
    const { external, name = key, driver = 'overlay' } = network
    if (external === true && isPredefinedNetwork(name))
      scope.refuse(
        ['networks', key],
        `production is on this network too; ${toShare(scope)}, or take the services off it`,
      )
    const isPlain = ['', 'overlay', 'bridge'].includes(driver)
    if (external === true || !isPlain) scope.tell("a new network in place of production's", key)
    if (network.ipam !== undefined) scope.tell("no fixed addresses, which are production's", key)
    return without(network, each => ['name', 'external', 'ipam'].includes(each) || (!isPlain && /^driver/.test(each)))
  })
}

/** Plain local volumes, which the nodes can delete. */
export function previewVolumes(scope: PreviewScope): Named<VolumeModel> {
  return mapValues(scope.model.volumes, (volume, key): VolumeModel => {
    if (isShared(scope, 'volumes', key)) return tellShared(scope, 'volume', key, volume)
    const { labels, driver = 'local', driver_opts: options } = volume
    const isInMemory = driver === 'local' && options?.['type'] === 'tmpfs'
    const reaching = (['name', 'external', 'driver', 'driver_opts', 'x-cluster-spec'] as const).filter(
      each => volume[each] !== undefined && volume[each] !== false && (each !== 'driver' || driver !== 'local'),
    )
    const named = isInMemory ? undefined : reaching.find(each => scope.isNamed(['volumes', key, each]))
    if (named !== undefined)
      scope.refuse(
        ['volumes', key, named],
        "a preview's volumes are local ones that are deleted with it; for data that stays, create a volume and " +
          'name it with "external: true"',
      )
    if (reaching.length > 0 && !isInMemory) scope.tell("an empty volume in place of production's", key)
    return {
      name: withPreviewMark(`${scope.stack}_${key}`, scope.plan.id),
      ...(labels && { labels: withoutDataCare(scope, `volume ${key}`, labels) }),
      ...(isInMemory && { driver_opts: options }),
    }
  })
}

/** Only the secrets that are used, each from a source that the file for previews names. */
export function previewSecrets(scope: PreviewScope): Named<SecretModel> {
  const { services, secrets } = scope.model
  const used = Object.values(services).flatMap(service => [
    ...(service.secrets ?? []),
    ...(service.build?.secrets ?? []),
  ])
  const labels = JSON.stringify(
    Object.values(services).map(({ deploy, 'x-shoal-http': http }) => [deploy?.labels, http]),
  )
  const isUsed = (key: string, { name = `${scope.plan.of}_${key}` }: SecretModel): boolean =>
    used.some(({ source }) => source === key) || scope.isNamed(['secrets', key]) || isAuthSecret(labels, name)
  const kept = without(secrets, key => !isUsed(key, secrets[key] ?? {}))
  return mapValues(kept, (secret, key) => ownData(scope, 'secrets', key, secret, SOURCES))
}

/** Configs from the project's files are code, and the preview gets its own copies. */
export function previewConfigs(scope: PreviewScope): Named<ConfigModel> {
  const { services, configs } = scope.model
  const used = Object.values(services).flatMap(service => [
    ...(service.configs ?? []).map(({ source }) => source),
    service.credential_spec?.config,
  ])
  const kept = without(configs, key => !used.includes(key))
  return mapValues(kept, (config, key) =>
    ownData(scope, 'configs', key, config, [
      'external',
      'environment',
      ...(isConfidential(config.file) || config['x-sops'] === true ? SOURCES : []),
    ]),
  )
}

/** Whether the name of a file or folder promises values or keys, not code: `.env.production`, `tls.key`, `secrets`. */
export function isConfidential(path = ''): boolean {
  const name = path.split(/[\\/]/).at(-1) ?? ''
  return /(?:^|\.)(?:env|htpasswd|key|p12|pfx|jks)(?:\.|$)|secret|password|credential/i.test(name) && !PUBLIC.test(name)
}

function isAuthSecret(labels: string, name: string): boolean {
  return labels.includes(`auth":"secret:${name}"`)
}

/** @param guarded the sources that hold production's values */
function ownData<T extends SecretModel | ConfigModel>(
  scope: PreviewScope,
  kind: 'secrets' | 'configs',
  key: string,
  object: T,
  guarded: readonly string[],
): T {
  const what = kind.slice(0, -1)
  if (isShared(scope, kind, key)) return tellShared(scope, what, key, object)
  const present = Object.entries(object).flatMap(([each, value]) =>
    guarded.includes(each) && value !== false ? each : [],
  )
  // A command counts before the file or variable beside it.
  const counting = present.includes('x-command') ? ['x-command'] : present
  const source = counting.find(each => !scope.isNamed([kind, key, each]))
  if (source !== undefined)
    scope.refuse(
      [kind, key, source],
      `this is production's ${what}; give previews their own in ${scope.plan.file}, such as ` +
        `"${kind}: {${key}: !override {file: ./${key}.preview}}", or repeat "${source}" there to share it`,
    )
  return without(object, each => each === 'name')
}

function tellShared<T>(scope: PreviewScope, what: string, key: string, object: T): T {
  scope.tell(`shared, as ${scope.plan.file} says`, `${what} ${key}`)
  return object
}

export function toShare({ plan }: PreviewScope): string {
  return `to allow it, repeat it in ${plan.file}`
}
