import type { ContainerConfig, HealthConfig, HostConfig, RestartPolicy } from '../../api/engine/engine-json.ts'
import { duration, integer, text, texts, toggle, type FlagValues } from '../command/flag.ts'
import { badUsage } from '../command/parse.ts'
import { badValue, objectOf } from './values.ts'

export const LIFECYCLE_FLAGS = {
  'health-cmd': text('Health check command; the container is unhealthy while it fails'),
  'health-interval': duration('Time between health checks (default 30s)'),
  'health-retries': integer('Consecutive failures that make the container unhealthy (default 3)'),
  'health-start-interval': duration('Time between health checks during the start period (default 5s)'),
  'health-start-period': duration('Start period, in which failed health checks do not count (default 0s)'),
  'health-timeout': duration('Time limit for a single health check (default 30s)'),
  init: toggle('Run an init in the container that forwards signals and reaps zombie processes'),
  'log-driver': text('Log driver: json-file, local, journald, syslog, fluentd, gelf, otlp or none'),
  'log-opt': texts('Log driver option, such as max-size=10m'),
  'no-healthcheck': toggle("Disable the image's HEALTHCHECK"),
  restart: text('Restart policy: no, always, unless-stopped or on-failure[:MAX_RETRIES] (default no)'),
  rm: toggle('Remove the container and its anonymous volumes when it exits'),
  'stop-signal': text('Signal that stops the container, such as SIGINT'),
  'stop-timeout': integer('Seconds to wait for the container to stop before killing it'),
}
type Values = FlagValues<typeof LIFECYCLE_FLAGS>

export function lifecycleOf(
  flags: Values,
  given: ReadonlySet<string>,
): { readonly config: ContainerConfig; readonly host: HostConfig } {
  const restart = restartPolicyOf(flags.restart ?? 'no')
  if (flags.rm && restart.Name !== 'no' && restart.Name !== '')
    throw badUsage('--rm and --restart cannot be combined: a container is either removed or restarted when it exits')
  if (flags['log-driver'] === 'none' && flags['log-opt'].length > 0)
    throw badUsage('--log-opt cannot be combined with --log-driver none')
  const health = healthOf(flags)
  return {
    config: {
      ...(health === undefined ? {} : { Healthcheck: health }),
      ...(flags['stop-signal'] === undefined ? {} : { StopSignal: flags['stop-signal'] }),
      ...(flags['stop-timeout'] === undefined ? {} : { StopTimeout: flags['stop-timeout'] }),
    },
    host: {
      AutoRemove: flags.rm,
      ...(given.has('init') ? { Init: flags.init } : {}),
      LogConfig: { Type: (flags['log-driver'] ?? '') as 'none', Config: objectOf(flags['log-opt']) },
      RestartPolicy: restart,
    },
  }
}

/** Parses a restart policy such as `on-failure:3`. @throws ShoalError `bad-usage` */
export function restartPolicyOf(given: string): RestartPolicy {
  const [, name = '', times = '0'] = /^([^:]*)(?::(\d+))?$/.exec(given) ?? []
  if (name === '' && given !== '')
    throw badValue('restart', given, 'it is no, always, unless-stopped or on-failure, which may have a number: :3')
  return { Name: name as 'no', MaximumRetryCount: Number(times) }
}

function healthOf(flags: Values): HealthConfig | undefined {
  const times = {
    Interval: flags['health-interval'] ?? 0,
    Timeout: flags['health-timeout'] ?? 0,
    Retries: flags['health-retries'] ?? 0,
    StartPeriod: flags['health-start-period'] ?? 0,
    StartInterval: flags['health-start-interval'] ?? 0,
  }
  const command = flags['health-cmd'] ?? ''
  const hasHealthFlags = command !== '' || Object.values(times).some(value => value !== 0)
  if (flags['no-healthcheck']) {
    if (hasHealthFlags) throw badUsage('--no-healthcheck cannot be combined with other --health flags')
    return { Test: ['NONE'] }
  }
  if (Object.values(times).some(value => value < 0)) throw badUsage('--health times and retries cannot be negative')
  return hasHealthFlags ? { ...(command === '' ? {} : { Test: ['CMD-SHELL', command] }), ...times } : undefined
}
