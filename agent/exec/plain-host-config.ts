import type { HostConfig } from '../../src/api/engine/engine-json.ts'
import type { ServiceHostConfig } from '../../src/api/engine/service-host-json.ts'
import { hostSettingsToJson } from '../../src/api/swarm/host/host-settings.ts'
import type { HostSettings } from '../../src/api/generated/specs.ts'

/**
 * The engine does not know this security option: the Docker CLI turns it into empty MaskedPaths and ReadonlyPaths, and
 * so does this file.
 */
const SYSTEM_PATHS = 'systempaths=unconfined'
/** Settings that are not part of HostConfig, or that are merged with other settings of the service. */
const HANDLED_ELSEWHERE: ReadonlySet<keyof ServiceHostConfig> = new Set([
  'Aliases',
  'Domainname',
  'ExposedPorts',
  'HostIps',
  'PostStart',
  'PreStop',
  'SecurityOpt',
])

/** HostConfig settings that `docker run` has and Docker's services lack. */
export function plainHostConfig(settings: HostSettings | undefined): HostConfig {
  if (settings === undefined) return {}
  const passedThrough = Object.entries(hostSettingsToJson(settings)).filter(
    ([name]) => !HANDLED_ELSEWHERE.has(name as keyof ServiceHostConfig),
  )
  const paths = settings.securityOpt.includes(SYSTEM_PATHS) ? { MaskedPaths: [], ReadonlyPaths: [] } : {}
  return { ...Object.fromEntries(passedThrough), ...paths }
}

export function engineSecurityOptions(settings: HostSettings | undefined): readonly string[] {
  return (settings?.securityOpt ?? []).filter(option => option !== SYSTEM_PATHS)
}
