import type {
  ContainerConfig,
  HealthConfig,
  HostConfig,
  RestartPolicy,
} from '../../../../src/api/engine/engine-json.ts'
import type { ErrorCode } from '../../../../src/base/error-code.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { checkDeviceRequests } from '../../runtime/cdi.ts'
import { securityOptions } from '../../runtime/security-options.ts'
import type { HostFacts } from './host-facts.ts'
import { parseSignal } from '../../../kernel/signals.ts'

const PORT_MAX = 65_535
const UMASK_MAX = 0o777
const NANOS_PER_MS = 1e6
/** Limit of the kernel. */
const HOSTNAME_BYTES_MAX = 64
/** Limit of DNS. */
const DOMAIN_NAME_BYTES_MAX = 253
/** Names are cut to this length in error messages. */
const SHOWN_MAX = 200
const RESTART_POLICIES: readonly string[] = ['', 'no', 'always', 'unless-stopped', 'on-failure']

/** @throws `no-command`, `invalid-config`, `invalid-signal` (invalid-argument), with dockerd's texts */
export function checkConfig(config: ContainerConfig): void {
  if ((config.Entrypoint ?? []).length + (config.Cmd ?? []).length === 0)
    throw invalid('no-command', 'no command specified')
  if (config.WorkingDir !== undefined && config.WorkingDir !== '' && !config.WorkingDir.startsWith('/'))
    throw invalid(
      'invalid-config',
      `the working directory '${config.WorkingDir}' is invalid, it needs to be an absolute path`,
    )
  for (const [what, name, most] of [
    ['hostname', config.Hostname ?? '', HOSTNAME_BYTES_MAX],
    ['domain name', config.Domainname ?? '', DOMAIN_NAME_BYTES_MAX],
  ] as const)
    if (Buffer.byteLength(name) > most)
      throw invalid('invalid-config', `${what} ${JSON.stringify(shortened(name))} is too long (maximum ${most} bytes)`)
  if (config.StopSignal !== undefined && config.StopSignal !== null && config.StopSignal !== '')
    parseSignal(config.StopSignal)
  for (const entry of config.Env ?? [])
    if (entry.startsWith('=') || entry === '') throw invalid('invalid-config', `invalid environment variable: ${entry}`)
  if (config.Healthcheck !== undefined && config.Healthcheck !== null) checkHealth(config.Healthcheck)
}

function checkHealth(health: HealthConfig): void {
  for (const [key, label] of [
    ['Interval', 'Interval'],
    ['Timeout', 'Timeout'],
    ['StartPeriod', 'StartPeriod'],
    ['StartInterval', 'StartInterval'],
  ] as const) {
    const nanos = health[key] ?? 0
    if (nanos !== 0 && nanos < NANOS_PER_MS)
      throw invalid('invalid-config', `${label} in Healthcheck cannot be less than 1ms`)
  }
  if ((health.Retries ?? 0) < 0) throw invalid('invalid-config', 'Retries in Healthcheck cannot be negative')
}

/**
 * Checks the fields of a host configuration that do not depend on others. @throws ShoalError (invalid-argument), with
 * dockerd's texts
 */
export function checkHost(host: HostConfig, facts: HostFacts): void {
  checkRestartPolicy(host.RestartPolicy ?? {})
  if (host.AutoRemove === true && !['', 'no'].includes(host.RestartPolicy?.Name ?? ''))
    throw invalid('invalid-config', `can't create 'AutoRemove' container with restart policy`)
  if ('' in (host.Annotations ?? {}))
    throw invalid('invalid-config', 'invalid Annotations: the empty string is not permitted as an annotation key')
  checkPorts(host)
  checkExtraHosts(host.ExtraHosts ?? [])
  securityOptions(host.SecurityOpt ?? [])
  checkDeviceRequests(host)
  if (host.OomScoreAdj !== undefined && (host.OomScoreAdj < -1000 || host.OomScoreAdj > 1000))
    throw invalid('invalid-config', `Invalid value ${host.OomScoreAdj}, range for oom score adj is [-1000, 1000]`)
  if ((host.Umask ?? 0) < 0 || (host.Umask ?? 0) > UMASK_MAX)
    throw invalid('invalid-config', `invalid umask ${host.Umask ?? ''}: it must be from 0 to ${UMASK_MAX} (0777)`)
  if (host.ShmSize !== undefined && host.ShmSize < 0) throw invalid('invalid-config', 'SHM size can not be less than 0')
  for (const key of Object.keys(host.StorageOpt ?? {})) {
    throw invalid(
      'unsupported-storage-option',
      key.toLowerCase() === 'size'
        ? "--storage-opt is supported only for overlay over xfs with 'pquota' mount option"
        : `Unknown option ${key}`,
    )
  }
  if (host.Runtime !== undefined && host.Runtime !== null && !facts.runtimes.includes(host.Runtime)) {
    const hint = host.Runtime === 'nvidia' ? '; leave it out, and ask for GPUs with --gpus or the key gpus' : ''
    throw invalid('unknown-runtime', `unknown or invalid runtime name: ${host.Runtime}${hint}`)
  }
}

/** @throws `invalid-config` (invalid-argument) */
export function checkRestartPolicy(policy: RestartPolicy): void {
  const { Name: name, MaximumRetryCount: retriesMax = 0 } = policy
  if (!RESTART_POLICIES.includes(name ?? ''))
    throw invalid(
      'invalid-config',
      `invalid restart policy: unknown policy '${name}'; use one of 'no', 'always', 'on-failure', or 'unless-stopped'`,
    )
  if (retriesMax !== 0 && name !== 'on-failure' && (name ?? '') !== '')
    throw invalid(
      'invalid-config',
      'invalid restart policy: maximum retry count can only be used with ' +
        `'on-failure'${retriesMax < 0 ? ' and cannot be negative' : ''}`,
    )
  if (retriesMax < 0) throw invalid('invalid-config', 'invalid restart policy: maximum retry count cannot be negative')
}

function checkPorts(host: HostConfig): void {
  for (const [port, bindings] of Object.entries(host.PortBindings ?? {})) {
    if (!/^\d{1,5}(?:\/(?:tcp|udp|sctp))?$/i.test(port) || Number.parseInt(port, 10) > PORT_MAX)
      throw invalid('invalid-config', `invalid port specification: "${port}"`)
    for (const { HostPort = '' } of bindings ?? [])
      if (!/^(?:\d{1,5}(?:-\d{1,5})?)?$/.test(HostPort) || HostPort.split('-').some(part => Number(part) > PORT_MAX))
        throw invalid('invalid-config', `invalid port specification: "${HostPort}"`)
  }
}

/** Checks --add-host entries: "name:ip", or "name=ip" from newer clients. */
function checkExtraHosts(extra: readonly string[]): void {
  for (const entry of extra) {
    const [, name = '', address = ''] = /^([^:=]+)[:=](.+)$/.exec(entry) ?? []
    if (name === '') throw invalid('invalid-config', `bad format for add-host: ${JSON.stringify(entry)}`)
    if (address !== 'host-gateway' && !isAddress(address))
      throw invalid('invalid-config', `invalid IP address in add-host: ${JSON.stringify(address)}`)
  }
}

function shortened(name: string): string {
  return name.length > SHOWN_MAX ? `${name.slice(0, SHOWN_MAX)}…` : name
}

function isAddress(text: string): boolean {
  if (/^\[?[0-9a-f.]*:[0-9a-f:.]*\]?$/i.test(text)) return true
  const parts = text.split('.')
  return parts.length === 4 && parts.every(part => /^\d{1,3}$/.test(part) && Number(part) <= 255)
}

export function invalid(code: ErrorCode, message: string): ShoalError {
  return new ShoalError('invalid-argument', code, message)
}
