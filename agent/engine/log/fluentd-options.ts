import { parseBinarySize } from '../../../src/base/human-size.ts'
import { invalidLogOption } from './invalid-log-option.ts'
import type { LogOptionValues } from './log-option-values.ts'
import { boolean, duration, integer, within } from './read-option.ts'
import type { RetryPace } from './retry-pace.ts'

export type FluentdAddress =
  | { readonly kind: 'unix'; readonly path: string }
  | { readonly kind: 'tcp'; readonly host: string; readonly port: number }
  | { readonly kind: 'tls'; readonly host: string; readonly port: number }

/** Settings for sending a container's log to Fluentd or Fluent Bit. */
export interface FluentdPlan {
  readonly address: FluentdAddress
  readonly tag: string
  /** Additional fields of each record. */
  readonly fields: Readonly<Record<string, string>>
  readonly hasNanoseconds: boolean
  /** Whether the server acknowledges each record, so that none is lost with a connection. */
  readonly hasAcks: boolean
  /** Whether the container starts without a connection to the server. */
  readonly isAsync: boolean
  /** Age at which a connection is replaced; 0 for never. */
  readonly reconnectMs: number
  /** Timeout for acknowledgements; 0 for none. */
  readonly readTimeoutMs: number
  readonly writeTimeoutMs: number
  /** The backoff between retries. */
  readonly pace: RetryPace
}

export const FLUENTD_OPTIONS: readonly string[] = [
  'fluentd-address',
  'fluentd-async',
  'fluentd-async-reconnect-interval',
  'fluentd-buffer-limit',
  'fluentd-max-retries',
  'fluentd-read-timeout',
  'fluentd-request-ack',
  'fluentd-retry-wait',
  'fluentd-sub-second-precision',
  'fluentd-write-timeout',
]

const DEFAULT_HOST = '127.0.0.1'
const DEFAULT_PORT = 24224
const PORT_MAX = 65_535
const RETRY_MS = 1000
const RETRY_GROWTH = 1.5
const TRIES_MAX = 2 ** 31 - 1
const RECONNECT_MS_MIN = 100
const RECONNECT_MS_MAX = 10_000

/**
 * Parses and validates the options, as dockerd does when a container is created.
 * @throws `invalid-log-option` (invalid-argument)
 */
export function planFluentd(
  options: LogOptionValues,
  tag: string,
  fields: Readonly<Record<string, string>>,
): FluentdPlan {
  checkBufferLimit(options['fluentd-buffer-limit'] ?? '')
  return {
    address: parseFluentdAddress(options['fluentd-address'] ?? ''),
    tag,
    fields,
    hasNanoseconds: booleanOption(options, 'fluentd-sub-second-precision'),
    hasAcks: booleanOption(options, 'fluentd-request-ack'),
    isAsync: booleanOption(options, 'fluentd-async'),
    reconnectMs: reconnectInterval(options['fluentd-async-reconnect-interval'] ?? ''),
    readTimeoutMs: timeout(options, 'fluentd-read-timeout'),
    writeTimeoutMs: timeout(options, 'fluentd-write-timeout'),
    pace: {
      firstMs: options['fluentd-retry-wait'] ? duration(options['fluentd-retry-wait']) : RETRY_MS,
      growth: RETRY_GROWTH,
      triesMax: retries(options['fluentd-max-retries'] ?? ''),
    },
  }
}

/**
 * Parses "host", "host:port", "tcp://…", "tls://…" or "unix:///path"; "" for the local server. @throws
 * `invalid-log-option`
 */
export function parseFluentdAddress(text: string): FluentdAddress {
  const invalid = (reason: string): Error => invalidLogOption(`invalid fluentd-address (${text}): ${reason}`)
  const [, scheme = '', rest = ''] = /^(.*?):\/\/(.*)$/s.exec(text.includes('://') ? text : `tcp://${text}`) ?? []
  if (scheme === '') throw invalid('missing protocol scheme')
  if (scheme === 'unix') {
    const path = rest.slice(Math.max(0, rest.indexOf('/')))
    if (!/[^/]/.test(path) || !path.startsWith('/')) throw invalid('path is empty')
    return { kind: 'unix', path }
  }
  if (scheme !== 'tcp' && scheme !== 'tls') throw invalid(`unsupported scheme: '${scheme}'`)
  if (rest.includes('/')) throw invalid('should not contain a path element')
  const [, bracketed, plain = '', port = ''] = /^(?:\[([^\]]+)\]|([^:]*))(?::(.*))?$/.exec(rest) ?? []
  if (port !== '' && !(/^\d+$/.test(port) && Number(port) <= PORT_MAX)) throw invalid(`invalid port: '${port}'`)
  return {
    kind: scheme,
    host: bracketed ?? (plain === '' ? DEFAULT_HOST : plain),
    port: port === '' ? DEFAULT_PORT : Number(port),
  }
}

/** Only validates the option: the log file on disk is the buffer. */
function checkBufferLimit(text: string): void {
  if (text !== '' && parseBinarySize(text) === undefined)
    throw invalidLogOption(`invalid value for fluentd-buffer-limit: invalid size: '${text}'`)
}

function booleanOption(options: LogOptionValues, name: string): boolean {
  const text = options[name] ?? ''
  return text !== '' && within(`invalid value for ${name}`, () => boolean(text))
}

function timeout(options: LogOptionValues, name: string): number {
  const text = options[name] ?? ''
  if (text === '') return 0
  const limitMs = within(`invalid value for ${name}: value must be a duration`, () => duration(text))
  if (limitMs < 0) throw invalidLogOption(`invalid value for ${name}: value must be a duration that is non-negative`)
  return limitMs
}

function reconnectInterval(text: string): number {
  if (text === '') return 0
  const name = 'fluentd-async-reconnect-interval'
  const intervalMs = within(`invalid value for ${name}`, () => duration(text))
  if (intervalMs !== 0 && (intervalMs < RECONNECT_MS_MIN || intervalMs > RECONNECT_MS_MAX))
    throw invalidLogOption(`invalid value for ${name}: value ("${text}") must be between 100ms and 10s`)
  return intervalMs
}

function retries(text: string): number {
  if (text === '') return TRIES_MAX
  const count = within('invalid fluentd-max-retries', () => integer(text))
  if (count < 0 || count > TRIES_MAX) throw invalidLogOption('invalid fluentd-max-retries: value out of range')
  return count
}
