import { statSync } from 'node:fs'
import type { DeviceRequest, HostConfig } from '../../../src/api/engine/engine-json.ts'
import { GPU_CDI_KIND, gpuCdiName, isGpuRequest } from '../../../src/api/engine/gpu-names.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { checkDescription, findDevice, readSpecs, type CdiEdits, type CdiFile, type CdiNode } from './cdi-specs.ts'
import { devicesAt } from './host-devices.ts'
import type { OciDevice } from './oci-resources.ts'
import type { OciMount, OciUser } from './oci-spec.ts'

/** Folders with CDI specifications. Devices in later folders override earlier ones. */
export const CDI_FOLDERS: readonly string[] = ['/etc/cdi', '/var/run/cdi']
/** A fully qualified device name: vendor.com/class=name. */
const DEVICE_NAME = /^([A-Za-z][\w.-]*\/[A-Za-z][\w.-]*)=([A-Za-z0-9](?:[\w.:-]*[A-Za-z0-9])?)$/

export interface OciHook {
  readonly path: string
  readonly args?: readonly string[]
  readonly env?: readonly string[]
  readonly timeout?: number
}

/** Changes that devices make to a container. */
export interface DeviceEdits {
  readonly env: readonly string[]
  readonly devices: readonly OciDevice[]
  readonly mounts: readonly OciMount[]
  readonly hooks: Readonly<Record<string, readonly OciHook[]>>
  readonly additionalGids: readonly number[]
}

export const NO_EDITS: DeviceEdits = { env: [], devices: [], mounts: [], hooks: {}, additionalGids: [] }

/**
 * Refuses malformed device requests. Whether the devices exist is checked at each start.
 * @throws `invalid-config` (invalid-argument)
 */
export function checkDeviceRequests(host: HostConfig): void {
  for (const request of host.DeviceRequests ?? []) if (request.Driver === 'cdi') checkNames(request.DeviceIDs ?? [])
}

/**
 * Container edits of all requested devices: by name (--device vendor.com/class=name), or GPUs with a CDI specification
 * (--gpus).
 * @param folders with CDI specifications; empty when CDI is disabled
 * @param user of the container's main process
 * @throws `unsupported-device-request`, `no-such-device`, `invalid-device-description` (invalid-argument)
 */
export function deviceEdits(host: HostConfig, folders: readonly string[], user: OciUser): DeviceEdits {
  const requests = host.DeviceRequests ?? []
  if (requests.length === 0) return NO_EDITS
  if (folders.length === 0 && requests.some(request => request.Driver === 'cdi'))
    throw new ShoalError(
      'invalid-argument',
      'unsupported-device-request',
      'could not select device driver "cdi" with capabilities: []: CDI devices are turned off in the daemon\'s ' +
        'configuration (features or cdi-spec-dirs)',
    )
  const files = readSpecs(folders)
  const names = requests.flatMap(request => namesOf(request, files))
  const found = names.map(name => {
    const [, kind = '', own = ''] = DEVICE_NAME.exec(name) ?? []
    return findDevice(files, kind, own)
  })
  const missing = names.filter((_, at) => found[at] === undefined)
  if (missing.length > 0) throw unresolvable(missing, files)
  const devices = found.filter(each => each !== undefined)
  devices.forEach(checkDescription)
  const edits = devices.flatMap(({ spec, device }, at) => {
    const isFirst = devices.findIndex(other => other.spec === spec) === at
    return [...(isFirst ? [spec.containerEdits ?? {}] : []), device.containerEdits ?? {}]
  })
  return edits.map(each => toEdits(each, user)).reduce(joinEdits, NO_EDITS)
}

function unresolvable(names: readonly string[], files: readonly CdiFile[]): ShoalError {
  const unread = files.filter(({ spec }) => spec === undefined).map(({ path }) => path)
  return new ShoalError(
    'invalid-argument',
    'no-such-device',
    `CDI device injection failed: unresolvable CDI devices ${names.join(', ')}` +
      (unread.length === 0 ? '' : `; neither JSON nor YAML: ${unread.join(', ')}`),
  )
}

/**
 * Resolves a request to CDI names: the driver `cdi`, or GPUs that a specification describes, as in dockerd since 29.
 * Other requests need a vendor's driver, which is not supported.
 */
function namesOf(request: DeviceRequest, files: readonly CdiFile[]): readonly string[] {
  const { Driver: driver = '', Count: count = 0 } = request
  const [ids, capabilities] = [request.DeviceIDs ?? [], request.Capabilities ?? []]
  if (driver !== 'cdi') {
    if (isGpuRequest(driver, capabilities.flat()) && files.some(({ spec }) => spec?.kind === GPU_CDI_KIND))
      return (ids.length > 0 ? ids : cards(count)).map(gpuCdiName)
    throw new ShoalError(
      'invalid-argument',
      'unsupported-device-request',
      `could not select device driver "${driver}" with capabilities: ` +
        `[${capabilities.map(set => `[${set.join(' ')}]`).join(' ')}]`,
    )
  }
  checkNames(ids)
  return ids
}

/** Names of the requested GPUs; -1 for all. */
function cards(count: number): readonly string[] {
  return count < 0 ? ['all'] : Array.from({ length: count }, (_, at) => String(at))
}

function checkNames(names: readonly string[]): void {
  const wrong = names.find(name => !DEVICE_NAME.test(name))
  if (wrong !== undefined)
    throw new ShoalError(
      'invalid-argument',
      'invalid-config',
      `invalid CDI device name "${wrong}": give vendor.com/class=name`,
    )
}

function toEdits(edits: CdiEdits, user: OciUser): DeviceEdits {
  const hooks: Record<string, OciHook[]> = {}
  for (const { hookName = '', path = '', args, env, timeout } of edits.hooks ?? [])
    (hooks[hookName] ??= []).push({
      path,
      ...(args === undefined ? {} : { args }),
      ...(env === undefined ? {} : { env }),
      ...(timeout === undefined ? {} : { timeout }),
    })
  return {
    env: edits.env ?? [],
    devices: (edits.deviceNodes ?? []).flatMap(node => nodeOf(node, user)),
    mounts: (edits.mounts ?? []).map(({ hostPath = '', containerPath = '', type, options }) => ({
      source: hostPath,
      destination: containerPath,
      type: type ?? 'bind',
      options: options ?? ['rbind', 'ro', 'nosuid', 'nodev', 'rprivate'],
    })),
    hooks,
    additionalGids: (edits.additionalGids ?? []).filter(gid => gid > 0),
  }
}

/**
 * Missing numbers and modes are copied from the host's node. A node without an owner belongs to the container's user.
 * For root it keeps the host's owner, because --group-add refers to the host's groups.
 */
function nodeOf(node: CdiNode, user: OciUser): readonly OciDevice[] {
  return hostNodes(node).map(device => ({
    ...device,
    fileMode: node.fileMode === undefined ? device.fileMode : node.fileMode & 0o777,
    uid: node.uid ?? (user.uid > 0 ? user.uid : device.uid),
    gid: node.gid ?? (user.gid > 0 ? user.gid : device.gid),
  }))
}

function hostNodes(node: CdiNode): readonly OciDevice[] {
  const { path = '', hostPath = path, permissions = '', major, minor = 0 } = node
  const access = permissions === '' ? 'rwm' : permissions === 'none' ? '' : permissions
  const type = node.type === 'u' ? 'c' : node.type
  if ((type !== 'b' && type !== 'c') || major === undefined) return devicesAt(hostPath, path, access)
  const stat = statSync(hostPath, { throwIfNoEntry: false })
  const { mode: fileMode, uid, gid } = stat ?? { mode: 0o660, uid: 0, gid: 0 }
  return [{ path, type, major, minor, fileMode: fileMode & 0o777, uid, gid, access }]
}

function joinEdits(a: DeviceEdits, b: DeviceEdits): DeviceEdits {
  const names = new Set([...Object.keys(a.hooks), ...Object.keys(b.hooks)])
  return {
    env: [...a.env, ...b.env],
    devices: [...a.devices, ...b.devices],
    mounts: [...a.mounts, ...b.mounts],
    additionalGids: [...a.additionalGids, ...b.additionalGids],
    hooks: Object.fromEntries([...names].map(name => [name, [...(a.hooks[name] ?? []), ...(b.hooks[name] ?? [])]])),
  }
}
