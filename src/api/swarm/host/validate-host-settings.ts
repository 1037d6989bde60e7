import { parseIp } from '../../../base/ip-address.ts'
import type { ContainerHook, HostSettings } from '../../generated/specs.ts'
import { invalidSpec } from '../validate-annotations.ts'
import { ownerIn } from './sidecars.ts'

const MODES = [
  ['networkMode', 'network_mode', ['host', 'none', 'bridge']],
  ['pidMode', 'pid', ['host', 'private']],
  ['ipcMode', 'ipc', ['host', 'private', 'shareable', 'none']],
  ['utsMode', 'uts', ['host', 'private']],
  ['usernsMode', 'userns_mode', ['host']],
  ['cgroupnsMode', 'cgroup', ['host', 'private']],
] as const
const SHARED: readonly string[] = ['network_mode', 'pid', 'ipc']

/**
 * Refuses settings that every node would reject, task after task.
 * @param mayBeSidecar whether `service:NAME` is allowed as the network, PID and IPC mode
 * @throws ShoalError `invalid-spec`
 */
export function validateHostSettings(settings: HostSettings | undefined, mayBeSidecar = false): void {
  if (settings === undefined) return
  for (const [field, name, words] of MODES)
    if (!mayBeSidecar || !SHARED.includes(name) || !ownerIn(settings[field])) validateMode(name, settings[field], words)
  for (const { pathOnHost, cgroupPermissions } of settings.devices) {
    if (!pathOnHost.startsWith('/'))
      throw invalidSpec(`ContainerSpec: the device "${pathOnHost}" is no absolute path, like /dev/ttyUSB0`)
    if (!/^[rwm]{1,3}$/.test(cgroupPermissions))
      throw invalidSpec(`ContainerSpec: device ${pathOnHost}: "${cgroupPermissions}" is not of the letters r, w and m`)
  }
  for (const { options } of settings.deviceRequests)
    if (!['true', 'false', undefined].includes(options['shared']))
      throw invalidSpec(`ContainerSpec: the device option shared is "${options['shared']}"; it can be true or false`)
  for (const port of settings.exposedPorts)
    if (!/^\d{1,5}(-\d{1,5})?\/(tcp|udp|sctp)$/.test(port))
      throw invalidSpec(`ContainerSpec: the exposed port "${port}" is not written like 80/tcp`)
  for (const [port, ips] of Object.entries(settings.hostIps)) {
    if (!/^(\d{1,5}:)?\d{1,5}\/(tcp|udp|sctp)$/.test(port))
      throw invalidSpec(`ContainerSpec: the published port "${port}" is not written like 80/tcp or 8080:80/tcp`)
    const wrong = ips.split(',').find(ip => parseIp(ip) === undefined)
    if (wrong !== undefined)
      throw invalidSpec(`ContainerSpec: port ${port} cannot be published on "${wrong}", which is no IP address`)
  }
  if (settings.shmSize < 0) throw invalidSpec('ContainerSpec: the size of /dev/shm cannot be negative')
  for (const hook of [...settings.postStart, ...settings.preStop]) validateHook(hook)
}

function validateMode(name: string, mode: string, words: readonly string[]): void {
  if (mode === '' || words.includes(mode)) return
  if (/^(service|container):/.test(mode))
    throw invalidSpec(
      `ContainerSpec: ${name} "${mode}" is not possible: tasks of two services can be on different nodes; ` +
        '`shoal up` keeps them on one for network_mode, pid and ipc',
    )
  throw invalidSpec(`ContainerSpec: ${name} "${mode}" is not known; it can be ${words.join(', ')}`)
}

function validateHook({ command }: ContainerHook): void {
  if ((command[0] ?? '') === '') throw invalidSpec('ContainerSpec: a hook (PostStart, PreStop) needs a command')
}
