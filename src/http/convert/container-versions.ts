import type { ContainerInspectResponse, EndpointSettings, HostConfig, Mount } from '../../api/engine/engine-json.ts'
import { isAtLeast, type ApiVersion } from '../server/api-version.ts'
import type { ClientVersion } from '../server/client-version.ts'

const SHORT_ID_LENGTH = 12
const PREDEFINED = ['default', 'bridge', 'host', 'none']

/**
 * Adjusts a host configuration to the defaults of the client's API version. `writtenFor` decides which removed fields
 * still apply: it can be older than `version` for clients that accept any version.
 */
export function hostConfigFor(
  given: HostConfig | undefined,
  { version, writtenFor }: ClientVersion,
): { readonly hostConfig?: HostConfig } {
  const host = given === undefined || !isAtLeast(writtenFor, 52) ? given : withoutKernelMemory(given)
  if (isAtLeast(version, 42)) return host === undefined ? {} : { hostConfig: host }
  // Before version 1.40, containers had shareable IPC by default, and clients rely on it.
  const isShareable = !isAtLeast(version, 40) && (host?.IpcMode ?? '') === ''
  if (host === undefined && !isShareable) return {}
  return {
    hostConfig: {
      ...host,
      ...(isShareable ? { IpcMode: 'shareable' } : {}),
      ...(host?.Mounts == null ? {} : { Mounts: host.Mounts.map(withoutStrayOptions) }),
    },
  }
}

/** Since version 1.52: warnings for ports with an empty list of bindings, which get a random host port. */
export function emptyBindingWarnings(host: HostConfig | undefined, version: ApiVersion): readonly string[] {
  const ports = Object.entries(host?.PortBindings ?? {}).flatMap(([port, list]) =>
    (list ?? []).length > 0 ? [] : port,
  )
  if (ports.length === 0 || !isAtLeast(version, 52)) return []
  return [`No host port is named for ${ports.join(', ')}: name it, or give one empty binding to get any that is free.`]
}

/** Adjusts POST /containers/{id}/update. Before version 1.55 device limits were ignored. */
export function updateFor(changes: Partial<HostConfig>, { version, writtenFor }: ClientVersion): Partial<HostConfig> {
  const known = isAtLeast(writtenFor, 52) ? withoutKernelMemory(changes) : changes
  if (isAtLeast(version, 55)) return known
  return Object.fromEntries(Object.entries(known).filter(([name]) => !/^Blkio.*(Device|Bps|IOps)/.test(name)))
}

/** Version 1.52 removed the kernel memory limit, and ignores it. */
function withoutKernelMemory<T extends Partial<HostConfig>>({
  KernelMemoryTCP: _removed,
  ...host
}: T): Omit<T, 'KernelMemoryTCP'> {
  return host
}

/** Before version 1.42 options for another mount type were ignored; now they are an error. */
function withoutStrayOptions(mount: Mount): Mount {
  const { VolumeOptions, TmpfsOptions, ...rest } = mount
  return {
    ...rest,
    ...(mount.Type === 'volume' && VolumeOptions !== undefined ? { VolumeOptions } : {}),
    ...(mount.Type === 'tmpfs' && TmpfsOptions !== undefined ? { TmpfsOptions } : {}),
  }
}

/** Before version 1.45 a container's aliases included its short id and host name, which clients use to identify it. */
export function withLegacyAliases(container: ContainerInspectResponse, version: ApiVersion): ContainerInspectResponse {
  const networks = container.NetworkSettings?.Networks
  if (isAtLeast(version, 45) || networks == null) return container
  const legacyAliases = [(container.Id ?? '').slice(0, SHORT_ID_LENGTH), container.Config?.Hostname ?? '']
  const withAliases = (endpoint: EndpointSettings): EndpointSettings => ({
    ...endpoint,
    Aliases: [...new Set([...(endpoint.Aliases ?? []), ...legacyAliases])].filter(alias => alias !== ''),
  })
  const Networks: Record<string, EndpointSettings> = Object.fromEntries(
    Object.entries(networks).map(([name, each]) => [name, PREDEFINED.includes(name) ? each : withAliases(each)]),
  )
  return { ...container, NetworkSettings: { ...container.NetworkSettings, Networks } }
}

/** Drops the duplicate fields that 1.52 removed from GET /containers/{id}/json, for clients of that version. */
export function withoutRemovedFields(
  container: ContainerInspectResponse,
  writtenFor: ApiVersion,
): ContainerInspectResponse {
  if (!isAtLeast(writtenFor, 52)) return container
  const { SandboxID, SandboxKey, Ports, Networks } = container.NetworkSettings ?? {}
  const { MacAddress: _mac, OnBuild, ...config } = container.Config ?? {}
  const { KernelMemoryTCP: _tcp, ...host } = container.HostConfig ?? {}
  return {
    ...container,
    HostConfig: host,
    Config: (OnBuild ?? []).length === 0 ? config : { ...config, OnBuild },
    NetworkSettings: definedOnly({ SandboxID, SandboxKey, Ports, Networks }),
  }
}

function definedOnly<T extends object>(fields: T): T {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as T
}
