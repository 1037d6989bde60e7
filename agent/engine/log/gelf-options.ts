import { invalidLogOption } from './invalid-log-option.ts'
import type { LogOptionValues } from './log-option-values.ts'
import type { LoggedContainer } from './log-tag.ts'
import { ORDINARY_PACE, type RetryPace } from './retry-pace.ts'

export type GelfCompression = 'gzip' | 'zlib' | 'none'

/** Settings for sending a container's log to Graylog, Logstash or another GELF server. */
export interface GelfPlan {
  readonly kind: 'udp' | 'tcp'
  readonly host: string
  readonly port: number
  readonly compression: GelfCompression
  /** Compression level of zlib: -1 for its default, 9 for the smallest result. */
  readonly level: number
  /** Additional fields of each message; their names begin with "_". */
  readonly fields: Readonly<Record<string, string>>
  /** The backoff between retries. */
  readonly pace: RetryPace
}

export const GELF_OPTIONS: readonly string[] = [
  'gelf-address',
  'gelf-compression-level',
  'gelf-compression-type',
  'gelf-tcp-max-reconnect',
  'gelf-tcp-reconnect-delay',
]

const COMPRESSIONS: readonly string[] = ['gzip', 'zlib', 'none']
const LEVEL_MIN = -1
const LEVEL_MAX = 9
const DEFAULT_LEVEL = 1
const TRIES_MAX = 3
const RETRY_SECONDS = 1
/** Limit for additional fields. With the longest line they still fit into the 128 datagrams of a message. */
const FIELDS_BYTES_MAX = 64 * 1024

/**
 * Parses and validates the options, as dockerd does when a container is created.
 * @throws `invalid-log-option` (invalid-argument)
 */
export function planGelf(options: LogOptionValues, fields: Readonly<Record<string, string>>): GelfPlan {
  const address = parseGelfAddress(options['gelf-address'] ?? '')
  const unknownValueError = (name: string): Error =>
    invalidLogOption(`unknown value ${JSON.stringify(options[name])} for log opt "${name}" for gelf log driver`)
  const { 'gelf-compression-type': compression = 'gzip', 'gelf-compression-level': level = String(DEFAULT_LEVEL) } =
    options
  if (address.kind !== 'udp' && Object.keys(options).some(name => name.startsWith('gelf-compression-')))
    throw invalidLogOption('compression is only supported on UDP')
  if (!COMPRESSIONS.includes(compression)) throw unknownValueError('gelf-compression-type')
  if (!/^[+-]?\d+$/.test(level) || Number(level) < LEVEL_MIN || Number(level) > LEVEL_MAX)
    throw unknownValueError('gelf-compression-level')
  const tcpNumber = (name: string, fallback: number): number => {
    const text = options[name]
    if (text === undefined) return fallback
    if (address.kind !== 'tcp') throw invalidLogOption(`"${name}" is only valid for TCP`)
    if (!/^\+?\d+$/.test(text)) throw invalidLogOption(`"${name}" must be a positive integer`)
    return Number(text)
  }
  if (address.kind === 'udp' && Buffer.byteLength(JSON.stringify(fields)) > FIELDS_BYTES_MAX)
    throw invalidLogOption(
      'the labels and variables for the log are larger than 64 KiB together, too much for GELF over UDP; name fewer ' +
        'of them, or use a gelf-address with tcp://',
    )
  return {
    ...address,
    compression: compression as GelfCompression,
    level: Number(level),
    fields,
    pace: Object.keys(options).some(name => name.startsWith('gelf-tcp-'))
      ? {
          firstMs: 1000 * tcpNumber('gelf-tcp-reconnect-delay', RETRY_SECONDS),
          growth: 1,
          triesMax: tcpNumber('gelf-tcp-max-reconnect', TRIES_MAX),
        }
      : ORDINARY_PACE,
  }
}

/** The container's fields in each message, as in dockerd. `extra` has those selected by labels and env. */
export function gelfFields(
  container: LoggedContainer,
  tag: string,
  extra: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  return {
    _command: container.command.join(' '),
    _container_id: container.id,
    _container_name: container.name,
    _created: container.created,
    _image_id: container.imageId,
    _image_name: container.imageName,
    _tag: tag,
    ...extra,
  }
}

/** Parses "udp://host:port" or "tcp://host:port". @throws `invalid-log-option` */
function parseGelfAddress(text: string): Pick<GelfPlan, 'kind' | 'host' | 'port'> {
  if (text === '') throw invalidLogOption('gelf-address is a required parameter')
  const [, scheme, rest = ''] = /^([^:]*):\/\/([^/]*)/.exec(text) ?? []
  if (scheme !== 'udp' && scheme !== 'tcp') throw invalidLogOption('gelf: endpoint needs to be TCP or UDP')
  const [, bracketed, plain = '', port] = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/.exec(rest) ?? []
  const host = bracketed ?? plain
  if (host === '' || port === undefined)
    throw invalidLogOption('gelf: please provide gelf-address as proto://host:port')
  return { kind: scheme, host, port: Number(port) }
}
