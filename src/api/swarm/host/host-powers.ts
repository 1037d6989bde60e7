import type { Cluster } from '../../generated/objects.ts'
import type { HostSettings } from '../../generated/specs.ts'

/**
 * Cluster label with the host privileges that services may request, separated by commas. The same label on a node
 * restricts them further.
 */
export const ALLOWED_POWERS = 'shoal.allow'

/** Host privileges of a container, in ascending order. `privileged` includes the others. */
export const HOST_POWERS = ['devices', 'host-namespaces', 'system-paths', 'privileged'] as const
export type HostPower = (typeof HOST_POWERS)[number]

export interface AskedPower {
  readonly power: HostPower
  /** The setting that requires the privilege, as in a stack file: "pid: host". */
  readonly setting: string
}

/** The host privileges that a container's settings require. Resources, limits and named devices (gpus) require none. */
export function askedPowers(settings: HostSettings | undefined): readonly AskedPower[] {
  if (settings === undefined) return []
  const rows: readonly (readonly [HostPower, boolean, string])[] = [
    ['privileged', settings.privileged, 'privileged: true'],
    ['privileged', [...settings.postStart, ...settings.preStop].some(hook => hook.privileged), 'a privileged hook'],
    ...settings.devices.map(({ pathOnHost }) => ['devices', true, `devices: ${pathOnHost}`] as const),
    ...settings.deviceCgroupRules.map(rule => ['devices', true, `device_cgroup_rules: ${rule}`] as const),
    ['host-namespaces', settings.pidMode === 'host', 'pid: host'],
    ['host-namespaces', settings.ipcMode === 'host', 'ipc: host'],
    ['host-namespaces', settings.utsMode === 'host', 'uts: host'],
    ['host-namespaces', settings.usernsMode === 'host', 'userns_mode: host'],
    ['host-namespaces', settings.cgroupnsMode === 'host', 'cgroup: host'],
    [
      'system-paths',
      settings.securityOpt.some(option => /^(systempaths|writable-cgroups)\b/.test(option)),
      'security_opt: systempaths or writable-cgroups',
    ],
  ]
  return rows.flatMap(([power, isAsked, setting]) => (isAsked ? [{ power, setting }] : []))
}

/** The privileges that a change of settings adds. A service keeps those that it has without permission (D-976). */
export function addedPowers(
  settings: HostSettings | undefined,
  before: HostSettings | undefined,
): readonly AskedPower[] {
  const had = new Set(askedPowers(before).map(({ setting }) => setting))
  return askedPowers(settings).filter(({ setting }) => !had.has(setting))
}

export function allowedPowers(cluster: Cluster | undefined): ReadonlySet<HostPower> {
  return powersOf(cluster?.spec?.annotations?.labels[ALLOWED_POWERS] ?? '')
}

/** @param label "devices,host-namespaces" */
export function powersOf(label: string): ReadonlySet<HostPower> {
  const words = label.split(',').map(word => word.trim())
  return new Set(words.includes('privileged') ? HOST_POWERS : HOST_POWERS.filter(power => words.includes(power)))
}
