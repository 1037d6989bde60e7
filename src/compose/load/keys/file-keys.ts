import type { Named, Texts } from '../../model-parts.ts'
import type {
  AiModel,
  ClusterVolumeModel,
  ConfigModel,
  IpamModel,
  IpamPoolModel,
  NetworkModel,
  SecretModel,
  VolumeModel,
} from '../../model.ts'
import { list, named, object, textOrTexts, texts, type Keys } from './collections.ts'
import { options, textMap } from './pairs.ts'
import { orText } from './forms.ts'
import { localPath } from './mounts.ts'
import { size, text, integer, yesNo } from './scalars.ts'
import { service, type ServiceSource } from './service-keys.ts'
import { nullable, composeOnly, type Shape } from './shape.ts'
import { clientCommand } from './words.ts'

export interface IncludeSource {
  readonly path?: Texts
  readonly env_file?: Texts
  readonly project_directory?: string
}
/** A parsed file. */
export interface FileSource {
  readonly version?: string
  readonly name?: string
  readonly include?: readonly IncludeSource[]
  readonly services?: Named<ServiceSource>
  readonly networks?: Named<NetworkModel>
  readonly volumes?: Named<VolumeModel>
  readonly secrets?: Named<SecretModel>
  readonly configs?: Named<ConfigModel>
  readonly models?: Named<AiModel>
}

type MaybeExternal = { readonly name?: string; readonly external?: boolean }
/** Supports the old form `external: { name: x }` of `external: true` with `name: x`. */
function externalOr<T extends MaybeExternal>(keys: Keys<T>, forbiddenIfExternal: readonly (keyof T)[] = []): Shape<T> {
  const plain = object<T>(keys)
  return {
    ...plain,
    read(tree, path, reader) {
      if (tree.kind !== 'map') return plain.read(tree, path, reader)
      const entry = tree.entries.find(({ key, value }) => key === 'external' && value.kind === 'map')
      const external = entry === undefined ? undefined : oldExternal.read(entry.value, [...path, 'external'], reader)
      const value = plain.read({ ...tree, entries: tree.entries.filter(other => other !== entry) }, path, reader)
      if (value === undefined) return undefined
      const notes = reader.places.of(value)
      if (external === undefined && value.external !== true) return value
      if (external?.name !== undefined && value.name !== undefined)
        reader.fault(tree.place, path, 'the name stands both in "name" and in "external"; keep "name"')
      for (const key of forbiddenIfExternal)
        if (value[key] !== undefined)
          reader.fault(tree.place, path, `it exists already, by "external", so "${String(key)}" says nothing of it`)
      const name = external?.name ?? value.name ?? String(path.at(-1))
      return reader.places.withPositions({ ...value, name, external: true }, notes)
    },
  }
}
const oldExternal = object<{ readonly name?: string }>({ name: text })

const network = nullable(
  externalOr<NetworkModel>({
    name: text,
    external: yesNo,
    labels: textMap,
    driver: text,
    driver_opts: options,
    attachable: yesNo,
    internal: yesNo,
    enable_ipv4: composeOnly(yesNo),
    enable_ipv6: composeOnly(yesNo),
    ipam: object<IpamModel>({
      driver: text,
      options: composeOnly(options),
      config: list(
        object<IpamPoolModel>({
          subnet: text,
          ip_range: composeOnly(text),
          gateway: composeOnly(text),
          aux_addresses: composeOnly(textMap),
        }),
      ),
    }),
  }),
)

type AccessMode = NonNullable<ClusterVolumeModel['access_mode']>
type Topology = NonNullable<NonNullable<ClusterVolumeModel['accessibility_requirements']>['requisite']>[number]
const topologies = list(object<Topology>({ segments: textMap }))
const clusterVolume = object<ClusterVolumeModel>(
  {
    group: text,
    availability: text,
    access_mode: object<AccessMode>({
      scope: text,
      sharing: text,
      mount_volume: object<NonNullable<AccessMode['mount_volume']>>({ fs_type: text, mount_flags: texts }),
      block_volume: object<Readonly<Record<string, never>>>({}),
    }),
    accessibility_requirements: object<NonNullable<ClusterVolumeModel['accessibility_requirements']>>({
      requisite: topologies,
      preferred: topologies,
    }),
    capacity_range: object<NonNullable<ClusterVolumeModel['capacity_range']>>({
      required_bytes: size({ acceptsNumber: true }),
      limit_bytes: size({ acceptsNumber: true }),
    }),
  },
  { isLenient: true },
)

const volume = nullable(
  externalOr<VolumeModel>(
    {
      name: text,
      external: yesNo,
      labels: textMap,
      driver: text,
      driver_opts: options,
      'x-cluster-spec': clusterVolume,
    },
    ['driver', 'driver_opts', 'labels'],
  ),
)

const secretOrConfig = {
  name: text,
  external: yesNo,
  labels: textMap,
  file: localPath,
  template_driver: text,
  'x-sops': yesNo,
} as const
// `data` is filled in by the loader.
const secret: Shape<SecretModel> = externalOr<Omit<SecretModel, 'data'>>({
  ...secretOrConfig,
  environment: composeOnly(text),
  'x-command': clientCommand,
  driver: text,
  driver_opts: options,
})
const config: Shape<ConfigModel> = externalOr<Omit<ConfigModel, 'data'>>({
  ...secretOrConfig,
  environment: composeOnly(text),
  content: composeOnly(text),
})

/** The top level of a file. */
export const file: Shape<FileSource> = object<FileSource>({
  version: text,
  name: composeOnly(text),
  include: composeOnly(
    list(
      orText(object<IncludeSource>({ path: textOrTexts, env_file: textOrTexts, project_directory: text }), path => ({
        path: [path],
      })),
    ),
  ),
  services: named(service, { what: 'name of a service' }),
  networks: named(network, { isLenient: true }),
  volumes: named(volume),
  secrets: named(secret),
  configs: named(config),
  models: composeOnly(
    named(
      object<AiModel>({
        name: text,
        model: text,
        context_size: integer(),
        runtime_flags: texts,
      }),
    ),
  ),
})
