/** Log drivers for containers, services and the daemon's default, in the order of `docker info`. */
export const LOG_DRIVERS: readonly string[] = [
  'fluentd',
  'gelf',
  'journald',
  'json-file',
  'local',
  'none',
  'otlp',
  'syslog',
]

/** Unsupported drivers of dockerd and well-known plugins, with an alternative that delivers to the same destination. */
const ALTERNATIVES = new Map([
  ['awslogs', throughFluentBit('cloudwatch_logs')],
  ['etwlogs', 'it is for Windows; use journald, syslog or json-file'],
  ['gcplogs', throughFluentBit('stackdriver')],
  ['logentries', 'Docker has removed it; use syslog'],
  ['loki', "use otlp, with Loki's address followed by /otlp as otlp-endpoint"],
  ['splunk', throughFluentBit('splunk')],
])

function throughFluentBit(output: string): string {
  return `use fluentd, with the address of a Fluent Bit that has the output ${output}`
}

/**
 * Why a log driver is not supported, and what to use instead. Undefined for a supported one, and for the empty name,
 * which selects the default.
 */
export function missingLogDriver(name: string): string | undefined {
  if (name === '' || LOG_DRIVERS.includes(name)) return undefined
  // A plugin may go by its image name: grafana/loki-docker-driver:latest.
  const word = /^(?:.*\/)?([a-z]+)/.exec(name)?.[1] ?? ''
  const advice = ALTERNATIVES.get(word) ?? `logging plugins are not supported; use one of ${LOG_DRIVERS.join(', ')}`
  return `logger: no log driver named '${name}' is registered: ${advice}`
}
