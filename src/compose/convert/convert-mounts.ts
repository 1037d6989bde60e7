import type { Mount } from '../../api/engine/engine-json.ts'
import { GROUP_PREFIX } from '../../api/swarm/validate-cluster-volume.ts'
import { macPathWarning, relativePathWarning, windowsPathFault } from '../laptop-paths.ts'
import type { VolumeModel } from '../model.ts'
import type { MountModel, ServiceModel } from '../model-service.ts'
import { faultAt, keyText, nameOf, placeText, withNamespace, type Scope } from './scope.ts'

const ENGINE_SOCKET = '/var/run/docker.sock'
type Propagation = NonNullable<Mount['BindOptions']>['Propagation']

export function convertMounts(scope: Scope, name: string, service: ServiceModel): readonly Mount[] | undefined {
  const mounts = (service.volumes ?? []).map((mount, at) => convertMount(scope, name, at, mount))
  const socket =
    scope.isShoal && service.use_api_socket === true
      ? [{ Type: 'bind', Source: ENGINE_SOCKET, Target: ENGINE_SOCKET } as const]
      : []
  const all = [...mounts, ...socket]
  return all.length === 0 ? undefined : all
}

export function mountWarnings({ model, isShoal }: Scope): readonly string[] {
  return Object.entries(isShoal ? model.services : {}).flatMap(([name, { volumes = [] }]) =>
    volumes.flatMap(({ source = '', relative }, at) => {
      const path = ['services', name, 'volumes', at]
      const warning = relative === undefined ? macPathWarning(source) : relativePathWarning(relative.path, source)
      return warning === undefined ? [] : [`${placeText(model, path)}${keyText(path)}: ${warning}`]
    }),
  )
}

function convertMount(scope: Scope, service: string, at: number, mount: MountModel): Mount {
  const fault = (key: string, message: string): Error =>
    faultAt(scope, ['services', service, 'volumes', at, key], message)
  const type = mount.type ?? 'volume'
  const options = (['bind', 'volume', 'tmpfs', 'image'] as const).find(
    key => key !== type && mount[key] !== undefined && !hasOnlySelinuxLabel(mount[key]),
  )
  if (options !== undefined) throw fault(options, `these options are not for a mount of type ${type}`)
  const common: Mount = {
    Type: type as Mount['Type'],
    Source: mount.source,
    Target: mount.target,
    ReadOnly: mount.read_only,
    Consistency: mount.consistency,
  }
  switch (type) {
    case 'volume':
      return mount.source === undefined || mount.source === ''
        ? { ...common, VolumeOptions: scope.isShoal ? anonymousOptions(mount) : undefined }
        : { ...common, ...namedVolume(scope, service, at, mount) }
    case 'bind': {
      if ((mount.source ?? '') === '') throw fault('source', 'a bind mount needs the path of the host')
      // Windows paths are allowed with Docker's managers, because Docker Desktop shares them with its node.
      const windowsFault = scope.isShoal ? windowsPathFault(mount.source ?? '') : undefined
      const uploadHint = mount.relative === undefined ? '' : ', or let `shoal up` or --build send them'
      if (windowsFault !== undefined) throw fault('source', windowsFault + uploadHint)
      return { ...common, BindOptions: bindOptions(scope, mount) }
    }
    case 'tmpfs':
      if ((mount.source ?? '') !== '') throw fault('source', 'a tmpfs has no source')
      return {
        ...common,
        TmpfsOptions:
          mount.tmpfs === undefined
            ? undefined
            : { SizeBytes: mount.tmpfs.size, Mode: scope.isShoal ? mount.tmpfs.mode : undefined },
      }
    case 'image':
      return { ...common, ImageOptions: mount.image === undefined ? undefined : { Subpath: mount.image.subpath } }
    case 'cluster': {
      const { source = '' } = mount
      if (source === '') throw fault('source', 'a cluster mount needs a volume, or group:NAME')
      if (source.startsWith(GROUP_PREFIX)) return common
      return { ...common, Source: nameOf(scope, source, definitionOf(scope, service, at, source)) }
    }
    case 'npipe':
      return common
    default:
      throw fault('type', `"${type}" is not known; it can be volume, bind, tmpfs, image or cluster`)
  }
}

/** `data:/var/lib/mysql:Z` requests an SELinux label, which Shoal's containers do not have. */
function hasOnlySelinuxLabel(options: object): boolean {
  return Object.keys(options).every(key => key === 'selinux')
}

function bindOptions({ isShoal }: Scope, { bind }: MountModel): Mount['BindOptions'] {
  if (bind === undefined) return undefined
  const propagation = bind.propagation as Propagation | undefined
  if (!isShoal) return { Propagation: propagation }
  return {
    Propagation: propagation,
    CreateMountpoint: bind.create_host_path === true ? true : undefined,
    NonRecursive: bind.recursive === 'disabled' ? true : undefined,
    ReadOnlyNonRecursive: bind.recursive === 'writable' ? true : undefined,
    ReadOnlyForceRecursive: bind.recursive === 'readonly' ? true : undefined,
  }
}

function anonymousOptions({ volume }: MountModel): Mount['VolumeOptions'] {
  return volume === undefined ? undefined : { NoCopy: volume.nocopy, Labels: volume.labels, Subpath: volume.subpath }
}

function namedVolume(
  scope: Scope,
  service: string,
  at: number,
  { source = '', volume }: MountModel,
): Pick<Mount, 'Source' | 'VolumeOptions'> {
  const definition = definitionOf(scope, service, at, source)
  const mountOptions = { NoCopy: volume?.nocopy, Subpath: volume?.subpath }
  const labels = scope.isShoal ? volume?.labels : undefined
  const hasNoDriverConfig = definition.driver === undefined && definition.driver_opts === undefined
  return {
    Source: nameOf(scope, source, definition),
    VolumeOptions:
      definition.external === true
        ? { ...mountOptions, Labels: labels }
        : {
            ...mountOptions,
            Labels: withNamespace(scope, { ...definition.labels, ...labels }),
            DriverConfig: hasNoDriverConfig ? undefined : { Name: definition.driver, Options: definition.driver_opts },
          },
  }
}

function definitionOf(scope: Scope, service: string, at: number, source: string): VolumeModel {
  const definition = scope.model.volumes[source]
  if (definition !== undefined) return definition
  throw faultAt(
    scope,
    ['services', service, 'volumes', at],
    `undefined volume "${source}"; name it under the top-level "volumes", or write "./${source}" for a folder`,
  )
}
