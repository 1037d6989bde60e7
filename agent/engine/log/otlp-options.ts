import { invalidLogOption } from './invalid-log-option.ts'
import { loggedTask } from './kept/task-log.ts'
import type { LogOptionValues } from './log-option-values.ts'
import type { LoggedContainer } from './log-tag.ts'
import type { LogTls } from './log-tls.ts'
import { boolean, duration, within } from './read-option.ts'

export const OTLP_OPTIONS: readonly string[] = [
  'otlp-endpoint',
  'otlp-compression',
  'otlp-timeout',
  'otlp-headers',
  'otlp-headers-file',
  'otlp-headers-secret',
  'otlp-tls-ca-cert',
  'otlp-tls-cert',
  'otlp-tls-key',
  'otlp-tls-skip-verify',
]

const LOGS_PATH = '/v1/logs'
const TIMEOUT = '10s'
const TIMEOUT_MS_MAX = 600_000
const HEADER = /^([\w!#$%&'*+.^`|~-]+)\s*([=:])\s*(.*)$/
const RESERVED_HEADERS = ['content-type', 'content-length', 'content-encoding', 'transfer-encoding', 'accept-encoding']

export type Headers = Readonly<Record<string, string>>

export interface OtlpPlan {
  readonly url: string
  readonly isCompressed: boolean
  readonly timeoutMs: number
  readonly headers: Headers
  /** A file on the host with further headers; empty for none. */
  readonly headersFile: string
  /** The path in the container of a secret with further headers; empty for none. */
  readonly headersSecret: string
  readonly tls: LogTls
  readonly resource: Readonly<Record<string, string>>
}

/**
 * Parses the options. Errors never quote an address or a header: those may hold credentials, and viewers can see task
 * errors.
 * @throws `invalid-log-option` (invalid-argument)
 */
export function planOtlp(options: LogOptionValues, resource: OtlpPlan['resource']): OtlpPlan {
  const option = (name: string): string => (options[`otlp-${name}`] ?? '').trim()
  const url = urlOf(option('endpoint'))
  const compression = option('compression').toLowerCase() || 'gzip'
  if (compression !== 'gzip' && compression !== 'none') throw invalidLogOption('otlp-compression must be gzip or none')
  const timeoutMs = within('otlp-timeout', () => duration(option('timeout') || TIMEOUT))
  if (timeoutMs <= 0 || timeoutMs > TIMEOUT_MS_MAX)
    throw invalidLogOption('otlp-timeout must be above 0, and at most 10m')
  const tlsOption = OTLP_OPTIONS.find(name => name.startsWith('otlp-tls-') && name in options)
  if (tlsOption !== undefined && !url.startsWith('https:'))
    throw invalidLogOption(`${tlsOption} needs an otlp-endpoint that begins with https://`)
  const [file, secret] = [option('headers-file'), option('headers-secret')]
  if (file !== '' && !file.startsWith('/')) throw invalidLogOption('otlp-headers-file must be an absolute path')
  return {
    url,
    isCompressed: compression === 'gzip',
    timeoutMs,
    headers: parseHeaders(option('headers'), 'otlp-headers'),
    headersFile: file,
    headersSecret: secret === '' || secret.startsWith('/') ? secret : `/run/secrets/${secret}`,
    tls: {
      caFile: option('tls-ca-cert'),
      certFile: option('tls-cert'),
      keyFile: option('tls-key'),
      skipVerify: within('otlp-tls-skip-verify', () => boolean(option('tls-skip-verify') || 'false')),
    },
    resource,
  }
}

/**
 * Resource attributes by OpenTelemetry's semantic conventions.
 * @param tag replaces the service's name; empty for none
 */
export function otlpResource(container: LoggedContainer, tag: string): OtlpPlan['resource'] {
  const task = loggedTask(container.labels)
  const all = {
    'service.name': tag || (task?.service ?? container.name),
    'service.namespace': task?.stack ?? '',
    'service.instance.id': task?.id ?? container.id,
    'container.id': container.id,
    'container.name': container.name,
    'container.image.name': container.imageName.replace(/(:[\w.-]+)?(@.*)?$/, ''),
  }
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== ''))
}

/**
 * Each line is `Name: value` as in HTTP, or `name=value,name=value` with percent escapes as in
 * OTEL_EXPORTER_OTLP_HEADERS.
 * @throws `invalid-log-option` (invalid-argument)
 */
export function parseHeaders(text: string, option: string): Headers {
  const entries = text
    .split('\n')
    .map(line => line.trim())
    .flatMap(line => (HEADER.exec(line)?.[2] === ':' ? line : line.split(',').map(entry => entry.trim())))
    .filter(entry => entry !== '')
  return Object.fromEntries(
    entries.map((entry, at) => {
      const [, name = '', sign, given = ''] = HEADER.exec(entry) ?? []
      const value =
        sign === '='
          ? given.replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)))
          : given
      if (name === '' || value === '' || /[^\t\x20-\x7e\x80-\xff]/.test(value))
        throw invalidLogOption(`${option}: header ${at + 1} is not of the form name=value`)
      if (RESERVED_HEADERS.includes(name.toLowerCase()))
        throw invalidLogOption(`${option}: the driver sets ${name} itself`)
      return [name.toLowerCase(), value]
    }),
  )
}

function urlOf(endpoint: string): string {
  if (!/^https?:\/\//i.test(endpoint) || !URL.canParse(endpoint))
    throw invalidLogOption('otlp-endpoint must be the URL of a receiver for OTLP over HTTP, such as http://HOST:4318')
  const url = new URL(endpoint)
  const path = url.pathname.replace(/\/+$/, '')
  url.pathname = path.endsWith(LOGS_PATH) ? path : path + LOGS_PATH
  return url.href
}
