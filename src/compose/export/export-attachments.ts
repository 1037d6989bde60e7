import type { Mount, NetworkCreateRequest } from '../../api/engine/engine-json.ts'
import type { ServiceSpec } from '../../api/engine/swarm-json.ts'
import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { GROUP_PREFIX } from '../../api/swarm/validate-cluster-volume.ts'
import type { ConfigModel, IpamModel, IpamPoolModel, NetworkModel, SecretModel, VolumeModel } from '../model.ts'
import type { Named } from '../model-parts.ts'
import type { AttachmentModel, MountModel, PortModel } from '../model-service.ts'
import { omitEmpty, without, type Definitions } from './definitions.ts'

export interface ExportScope {
  readonly stack: string
  /** The cluster's networks, in the form of their create requests. */
  readonly clusterNetworks: readonly NetworkCreateRequest[]
  readonly networks: Definitions<NetworkModel>
  readonly volumes: Definitions<VolumeModel>
  readonly secrets: Definitions<SecretModel>
  readonly configs: Definitions<ConfigModel>
}

/** The inverse of convert-networks.ts. @param implied aliases that a deployment adds by itself */
export function exportNetworks(
  scope: ExportScope,
  spec: ServiceSpec,
  implied: readonly string[],
): Named<AttachmentModel> {
  const configs = spec.TaskTemplate?.Networks ?? spec.Networks ?? []
  const names = configs.map(({ Target }) => Target ?? '')
  const isSorted = names.toSorted().every((name, at) => name === names[at])
  return Object.fromEntries(
    configs.map(({ Target = '', Aliases, DriverOpts }, at) => {
      const aliases = [...(Aliases ?? [])]
      for (const alias of implied) if (aliases.includes(alias)) aliases.splice(aliases.lastIndexOf(alias), 1)
      const priority = isSorted ? undefined : configs.length - at
      const attachment = omitEmpty<AttachmentModel>({ aliases, driver_opts: DriverOpts, priority })
      return [scope.networks.add(Target, networkOf(scope, Target)), attachment ?? {}]
    }),
  )
}

function networkOf({ stack, clusterNetworks }: ExportScope, name: string): NetworkModel {
  const network = clusterNetworks.find(({ Name }) => Name === name)
  if (network?.Labels?.[STACK_LABEL] !== stack) return { external: true }
  const { IPAM: ipam } = network
  const model = omitEmpty<NetworkModel>({
    driver: network.Driver === 'overlay' ? undefined : network.Driver,
    driver_opts: network.Options,
    attachable: network.Attachable || undefined,
    internal: network.Internal || undefined,
    enable_ipv6: network.EnableIPv6 || undefined,
    labels: without(network.Labels, STACK_LABEL),
    ipam: omitEmpty<IpamModel>({
      driver: ipam?.Driver === 'default' ? undefined : ipam?.Driver,
      options: ipam?.Options,
      config: ipam?.Config?.flatMap(
        pool => omitEmpty<IpamPoolModel>({ subnet: pool.Subnet, gateway: pool.Gateway, ip_range: pool.IPRange }) ?? [],
      ),
    }),
  })
  return model ?? {}
}

/** The inverse of convert-ports.ts: a port is repeated for each host address. */
export function exportPorts({ EndpointSpec, TaskTemplate }: ServiceSpec): readonly PortModel[] {
  const hostIps = TaskTemplate?.ContainerSpec?.HostConfig?.HostIps ?? {}
  return (EndpointSpec?.Ports ?? []).flatMap(port => {
    const target = `${port.TargetPort ?? 0}/${port.Protocol ?? 'tcp'}`
    const addresses = hostIps[`${port.PublishedPort ?? 0}:${target}`] ?? hostIps[target] ?? ''
    return (addresses === '0.0.0.0,::' && port.PublishMode !== 'host' ? '' : addresses).split(',').flatMap(
      address =>
        omitEmpty<PortModel>({
          name: port.Name,
          target: port.TargetPort,
          published: port.PublishedPort || undefined,
          protocol: port.Protocol,
          mode: port.PublishMode,
          host_ip: address,
        }) ?? [],
    )
  })
}

/** The inverse of convert-mounts.ts. */
export function exportMount(scope: ExportScope, mount: Mount): MountModel {
  const { Type: type = 'volume', Source = '', BindOptions: bind, VolumeOptions: volume, TmpfsOptions: tmpfs } = mount
  // A cluster volume has no labels in its mount, so it is written as external.
  const isNamed = type === 'cluster' ? !Source.startsWith(GROUP_PREFIX) : type === 'volume' && Source !== ''
  const belongsToStack = isNamed && volume?.Labels?.[STACK_LABEL] === scope.stack
  const volumeSettings = omitEmpty<VolumeModel>({
    driver: volume?.DriverConfig?.Name,
    driver_opts: volume?.DriverConfig?.Options,
    labels: without(volume?.Labels, STACK_LABEL),
  })
  // A volume with a driver is not written as external: a file cannot give an external volume a driver, and nodes need
  // it to create the volume.
  const definition =
    belongsToStack || omitEmpty(volume?.DriverConfig ?? {}) !== undefined ? (volumeSettings ?? {}) : { external: true }
  const model = omitEmpty<MountModel>({
    type,
    source: isNamed ? scope.volumes.add(Source, definition) : Source,
    target: mount.Target,
    read_only: mount.ReadOnly || undefined,
    consistency: mount.Consistency,
    bind: omitEmpty<NonNullable<MountModel['bind']>>({
      propagation: bind?.Propagation,
      create_host_path: bind?.CreateMountpoint || undefined,
      recursive: recursionOf(bind),
    }),
    volume: omitEmpty<NonNullable<MountModel['volume']>>({
      nocopy: volume?.NoCopy || undefined,
      subpath: volume?.Subpath,
      labels: isNamed && definition.external !== true ? undefined : volume?.Labels,
    }),
    tmpfs: omitEmpty<NonNullable<MountModel['tmpfs']>>({
      size: tmpfs?.SizeBytes || undefined,
      mode: tmpfs?.Mode || undefined,
    }),
    image: omitEmpty<NonNullable<MountModel['image']>>({ subpath: mount.ImageOptions?.Subpath }),
  })
  return model ?? {}
}

function recursionOf(bind: Mount['BindOptions']): string | undefined {
  if (bind?.NonRecursive === true) return 'disabled'
  if (bind?.ReadOnlyNonRecursive === true) return 'writable'
  return bind?.ReadOnlyForceRecursive === true ? 'readonly' : undefined
}
