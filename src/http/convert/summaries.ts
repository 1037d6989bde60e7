import type {
  ContainerInspectResponse,
  ContainerSummary,
  ImageInspect,
  ImageSummary,
} from '../../api/engine/engine-json.ts'
import { parseReference } from '../../api/engine/image-reference.ts'
import { isAtLeast, type ApiVersion } from '../server/api-version.ts'
import type { ClientVersion } from '../server/client-version.ts'

/** An element of GET /images/json with the fields that typed clients require. Old ones read VirtualSize. */
export function completeImage(
  image: ImageSummary,
  version: ApiVersion,
): ImageSummary & { readonly VirtualSize?: number } {
  const all = {
    Containers: -1,
    Created: 0,
    Labels: null,
    ParentId: '',
    RepoDigests: [],
    RepoTags: [],
    SharedSize: -1,
    Size: 0,
    ...image,
  }
  return isAtLeast(version, 44) ? all : { ...all, VirtualSize: all.Size }
}

/** Fields of an image's configuration that are present before version 1.52 even if empty. */
const EMPTY_CONFIG = {
  User: '',
  Env: null,
  Cmd: null,
  Volumes: null,
  WorkingDir: '',
  Entrypoint: null,
  OnBuild: null,
  Labels: null,
}
/** Fields that a container's configuration always has, as had an image's before version 1.50. */
const CONTAINER_CONFIG = {
  Hostname: '',
  Domainname: '',
  AttachStdin: false,
  AttachStdout: false,
  AttachStderr: false,
  Tty: false,
  OpenStdin: false,
  StdinOnce: false,
  Image: '',
  ...EMPTY_CONFIG,
}

/**
 * GET /images/{name}/json for the client's version. Compose 1 reads from ContainerConfig which volumes to move to the
 * next container, and fails without it, although it requests the newest version (D-776).
 */
export function completeImageInspect(
  image: ImageInspect,
  { version, writtenFor }: ClientVersion,
  userAgent = '',
): ImageInspect & Readonly<Record<string, unknown>> {
  const legacyConfig = { ...CONTAINER_CONFIG, ...image.Config }
  const { Parent, Comment, DockerVersion, Author, ...rest } = image
  const texts = { Parent, Comment, DockerVersion, Author }
  const config = { ...(isAtLeast(writtenFor, 52) ? {} : EMPTY_CONFIG), ...withoutEmpty(image.Config ?? {}) }
  return {
    ...rest,
    ...(isAtLeast(writtenFor, 52) ? withoutEmpty(texts) : texts),
    ...identityFor(image, version),
    Config: isAtLeast(version, 50) ? config : legacyConfig,
    ...(isAtLeast(version, 45) && !userAgent.startsWith('docker-compose/1.')
      ? {}
      : { Container: '', ContainerConfig: legacyConfig }),
    ...(isAtLeast(version, 44) ? {} : { VirtualSize: image.Size ?? 0 }),
  }
}

/** Since 1.53: the repositories that the image was pulled from or pushed to. */
function identityFor({ RepoDigests }: ImageInspect, version: ApiVersion): Readonly<Record<string, unknown>> {
  const repositories = new Set((RepoDigests ?? []).map(digest => parseReference(digest).repository))
  if (!isAtLeast(version, 53) || repositories.size === 0) return {}
  return { Identity: { Pull: [...repositories].map(Repository => ({ Repository })) } }
}

/** The OCI configuration omits unset fields. */
function withoutEmpty<T extends object>(config: T): Partial<T> {
  return Object.fromEntries(
    Object.entries(config).filter(
      ([, value]) => value !== null && value !== undefined && value !== '' && value !== false,
    ),
  ) as Partial<T>
}

/** Resources that a container's record has only if its request had them. */
const UNSET_RESOURCES = {
  BlkioWeightDevice: null,
  BlkioDeviceReadBps: null,
  BlkioDeviceWriteBps: null,
  BlkioDeviceReadIOps: null,
  BlkioDeviceWriteIOps: null,
  CpuRealtimePeriod: 0,
  CpuRealtimeRuntime: 0,
  CpuCount: 0,
  CpuPercent: 0,
  IOMaximumIOps: 0,
  IOMaximumBandwidth: 0,
}

/** GET /containers/{id}/json. Clients such as Ansible read fields that they have not sent, as dockerd has all. */
export function completeContainerInspect(container: ContainerInspectResponse): ContainerInspectResponse {
  const ports = Object.entries(container.HostConfig?.PortBindings ?? {}).map(
    ([port, bindings]) => [port, bindings && bindings.map(each => ({ HostIp: '', HostPort: '', ...each }))] as const,
  )
  return {
    ...container,
    Config: { ...CONTAINER_CONFIG, ...container.Config },
    HostConfig: { ...UNSET_RESOURCES, ...container.HostConfig, PortBindings: Object.fromEntries(ports) },
  }
}

/** An element of GET /containers/json. Service discovery clients read the networks without checking that they exist. */
export function completeContainer({ Health, ...container }: ContainerSummary, version: ApiVersion): ContainerSummary {
  return {
    Names: [],
    Image: '',
    ImageID: '',
    Command: '',
    Created: 0,
    Ports: [],
    Labels: {},
    Status: '',
    Mounts: [],
    ...container,
    ...(isAtLeast(version, 52) && Health != null ? { Health } : {}),
    HostConfig: { NetworkMode: 'default', ...container.HostConfig },
    NetworkSettings: { Networks: {}, ...container.NetworkSettings },
  }
}
